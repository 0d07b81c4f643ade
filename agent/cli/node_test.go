package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/agent/cli/term"
	"are-we-alive/pkg/awa"
)

// Without --tcp and --ping, node add says that the node needs an agent, with commands that work.
func TestNodeAdd_expectsAgent(t *testing.T) {
	k := newListKeeper(t)
	_, out, errs := runCommand(t, k.dir, "node", "add", "nas2", "192.0.2.4", "--agent", k.addr, "--key-file=")
	commands := regexp.MustCompile(`awa-agent (node set nas2 .*)`).FindAllStringSubmatch(errs, -1)
	if out != "nas2 is node 2 at 192.0.2.4:25483 (change 2).\n" || len(commands) != 2 {
		t.Fatalf("it prints %q and %q", out, errs)
	}
	for _, command := range commands {
		k.run(command[1], "nas2 is node 2")
	}
	k.run("node add nas3 192.0.2.5 --tcp", "!expected")
	k.run("node add nas4 192.0.2.6 -o json", "!expected")
}

func TestNodeSet_showsLabels(t *testing.T) {
	k := newListKeeper(t)
	k.run("node set a1 --label role=web", `\(change 2\)\.\nIts labels: role=web site=b\n$`)
	k.run("node set a1 --label role= --label site=", `\nIts labels: none\n$`)
	k.run("node set a1 --label role=db -o json", "!Its labels")
	k.run("node set a1 --name a2", "!Its labels")
}

func TestNodeSet_severalNodes(t *testing.T) {
	k := newListKeeper(t)
	k.run("node add printer --tcp")
	k.run("node add ups --tcp")
	k.refuses("node set --ping printer a1", "a1 has an agent")
	k.refuses("node set --ping printer usp", "no node usp")
	k.refuses("node set printer ups --name x", "--name and --host are for one node")
	k.refuses("node set printer ups --host x", "--name and --host are for one node")
	k.run("node set --ping printer ups", "printer is node 2", "ups is node 3", "!Warning")
	k.run("node list", `printer +ping`, `ups +ping`)
	k.self.CantPing = true
	k.run("node set --ping printer ups", "no agent is permitted to send pings, so .*printer and ups.* won't be checked")
}

func TestNodeSet_ephemeralBelongsInTheConfiguration(t *testing.T) {
	k := newListKeeper(t)
	k.self.Digest = awa.Digest{1}
	k.run("node add printer --tcp")
	k.run("node set printer --ephemeral 3d", "!configuration")
	k.run("node set a1 --ephemeral 3d", `change 4`, `configuration.*\n +awa-agent join `+k.addr+` --ephemeral 72h\n$`)
	k.run("node set a1 --ephemeral never", "!configuration")
}

func TestConfirmRemoval(t *testing.T) {
	nodes := []awa.Node{{ID: 1, Name: "app1"}, {ID: 2, Name: "app2"}}
	for answer, want := range map[string]bool{"y\n": true, "n\n": false, "\n": false, "": false} {
		var out strings.Builder
		err := confirmRemoval(term.Streams{In: strings.NewReader(answer), Out: &out, Err: &out}, nodes)
		if (err == nil) != want || !strings.Contains(out.String(), "app2") {
			t.Errorf("confirmRemoval with %q = %v after %q, want the nodes shown, and consent: %t", answer, err, &out, want)
		}
	}
}

func TestNodeMaintain_end(t *testing.T) {
	now := time.Date(2026, 11, 23, 20, 0, 0, 1, time.FixedZone("CET", 3600))
	for name, c := range map[string]struct {
		cmd       nodeMaintainCmd
		end, text string
	}{
		"two hours": {nodeMaintainCmd{For: 2 * time.Hour}, "2026-11-23T21:00:01Z", ""},
		"a second":  {nodeMaintainCmd{For: time.Second}, "2026-11-23T19:00:02Z", ""},
		"a year":    {nodeMaintainCmd{For: maxMaintenance}, "2027-11-24T19:00:01Z", ""},
		"off":       {nodeMaintainCmd{Off: true}, "", ""},
		"neither":   {nodeMaintainCmd{}, "", "the duration is missing: give --for, such as --for 2h, --until-online, or --off"},
		"both": {cmd: nodeMaintainCmd{For: time.Hour, Off: true}, text: "--for and --off can't be combined: use one " +
			"of them"},
		"below a second": {nodeMaintainCmd{For: time.Millisecond}, "", "--for must be 1s to 8784h, a year"},
		"in the past":    {nodeMaintainCmd{For: -time.Hour}, "", "--for must be 1s to 8784h, a year"},
		"for a lifetime": {nodeMaintainCmd{For: maxMaintenance + 1}, "", "--for must be 1s to 8784h, a year"},
	} {
		t.Run(name, func(t *testing.T) {
			end, err := c.cmd.end(now)
			text := ""
			if err != nil {
				text = err.Error()
			}
			if end != c.end || text != c.text {
				t.Errorf("%q, %q; want %q, %q", end, text, c.end, c.text)
			}
		})
	}
}

// A maintenance ends by the agent's clock, even if that is years ahead of this machine's.
func TestNodeMaintain_clock(t *testing.T) {
	now := time.Now().AddDate(9, 0, 0)
	var sent struct {
		Data struct{ Maintenance time.Time }
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const node = `{"id":1,"name":"n1","host":"h","port":"1","changed":5}`
		switch {
		case r.Method == http.MethodPost:
			json.NewDecoder(r.Body).Decode(&sent)
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, `{"error":"enough","code":"no_majority"}`)
		case r.URL.Path == "/ping":
			fmt.Fprintf(w, `{"status":{"name":"n1","uid":"32453befd4d398a0673b78e2ff8e4663","version":"1","cluster":"c",`+
				`"history":"1-ab","time_ms":%d}}`, now.UnixMilli())
		default:
			fmt.Fprint(w, `{"cluster":"c","history":"1-ab","state":6,"nodes":[`+node+`]}`)
		}
	}))
	defer s.Close()
	var out bytes.Buffer
	run(t.Context(), []string{"node", "maintain", "n1", "--for", "2h", "--key-file=", "--agent", s.Listener.Addr().String()},
		nil, &out, &out)
	if got := sent.Data.Maintenance.Sub(now); got < 2*time.Hour || got > 2*time.Hour+time.Second {
		t.Errorf("by the clock of the agent, the maintenance lasts for %v\n%s", got, &out)
	}
}

func TestNodeMaintain_for(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30m": 30 * time.Minute, "1h30m": 90 * time.Minute, "7d": 7 * 24 * time.Hour, "1d12h": 36 * time.Hour,
		"7": 0, "-1d": 0, "d": 0, "tomorrow": 0,
	} {
		parser := newParser()
		_, err := parser.Parse([]string{"node", "maintain", "n1", "--for=" + text})
		if got := parser.Model.Target.Interface().(cli).Node.Maintain.For; got != want || (err == nil) != (want > 0) {
			t.Errorf("%q is %v, %v", text, got, err)
		}
	}
}
