package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// startSites starts an agent for each letter, which is its site. The first five are voters before the others start.
func (l *lab) startSites(sites string) (all []*labAgent) {
	l.t.Helper()
	for i, site := range strings.Split(sites, "") {
		var contacts []string
		if i > 0 {
			contacts = []string{all[0].addr}
		}
		all = append(all, l.start(fmt.Sprint(site, i), fmt.Sprintf("10.0.0.%d:1", i+1), "", nil, contacts...))
		l.waitForListing(all[i])
		all[i].set("labels", map[string]string{"site": site})
		if i == 4 {
			l.waitForVoters(5)
		}
	}
	return all
}

// set changes one field of the agent's own node.
func (a *labAgent) set(key string, value any) {
	a.lab.t.Helper()
	n := a.node(a.name)
	data, err := json.Marshal(map[string]any{"id": n.ID, "name": n.Name, "host": n.Host, "port": n.Port, key: value})
	testaid.NoError(a.lab.t, err)
	a.mustEdit(awa.Update, string(data))
}

// votes returns how many voters an agent knows at a site.
func (a *labAgent) votes(site string) (n int) {
	for _, uid := range a.Voters() {
		if voter, _ := a.st.Agent(uid); voter.Labels["site"] == site {
			n++
		}
	}
	return n
}

// editFor makes an edit every few seconds, at one agent after the other, and calls check after each.
func (l *lab) editFor(d time.Duration, all []*labAgent, check func()) {
	l.t.Helper()
	for i, end := 0, time.Now().Add(d); time.Now().Before(end); i++ {
		all[i%len(all)].set("reason", fmt.Sprint(time.Now().Unix()))
		check()
		time.Sleep(3 * time.Second) // simulated
	}
}

func TestLab_VotesFollowTheLabels(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startSites("aaaaabb")
		all[3].set("labels", map[string]string{"site": "c"})
		all[4].set("labels", map[string]string{"site": "c"})
		l.editFor(time.Minute, all, func() {
			if voters := len(all[0].Voters()); voters < 5 {
				t.Errorf("there are %d voters during the move", voters)
			}
		})
		if a, b := all[0].votes("a"), all[0].votes("b"); a != 2 || b != 1 {
			t.Errorf("a has %d votes and b %d, want 2 and 1", a, b)
		}
	})
}

// A site that comes and goes loses its vote once, under any leader, and regains it when it has stayed.
func TestLab_FlappingSite(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startSites("aaabbcc")
		l.waitFor("c has a vote", func() bool { return all[0].votes("c") == 1 && len(all[0].Voters()) == 5 })
		for range 3 {
			for _, isCut := range []bool{true, false} {
				l.setIsolated(all[5].addr, isCut)
				l.setIsolated(all[6].addr, isCut)
				time.Sleep(90 * time.Second) // simulated
				if all[0].votes("c") > 0 {
					t.Fatalf("c has a vote:\n%s", all[0].log)
				}
			}
			all[slices.IndexFunc(all, (*labAgent).IsLeader)].raft.HandOver("")
		}
		time.Sleep(8 * time.Minute) // simulated
		if all[0].votes("c") > 0 {
			t.Error("c has a vote within 10 min of its return")
		}
		time.Sleep(time.Minute) // simulated
		if all[0].votes("c") != 1 {
			t.Error("c has no vote 10 min after its return")
		}
	})
}

// All voters are on two sites whose line is accepted as closed. A third site reaches both.
func TestLab_AcceptedLineLeavesOneLeader(t *testing.T) {
	testaid.Slow(t)
	withLab(t, func(l *lab) {
		all := l.startSites("aaabb")
		for i := 5; i < 7; i++ { // with these labels, no vote moves
			all = append(all, l.start(fmt.Sprint("n", i), fmt.Sprintf("10.0.0.%d:1", i+1), "", nil, all[0].addr))
		}
		for _, a := range all[:5] {
			a.set("labels", nil)
		}
		time.Sleep(20 * time.Second) // simulated: the third site becomes eligible
		closed := map[*labAgent][]uint64{}
		for _, a := range all[:3] {
			for _, b := range all[3:5] {
				closed[a] = append(closed[a], a.node(b.name).ID)
				closed[b] = append(closed[b], a.node(a.name).ID)
			}
		}
		for _, a := range all[:3] {
			for _, b := range all[3:5] {
				l.cutLink(a, b)
			}
		}
		time.Sleep(10 * time.Second) // simulated: the paths count as broken
		for a, ids := range closed {
			n := a.node(a.name)
			ids, _ := json.Marshal(ids)
			all[5].mustEdit(awa.Update, fmt.Sprintf(`{"id":%d,"name":%q,"host":%q,"port":1,%q:%s}`,
				n.ID, n.Name, n.Host, awa.KeyClosedPaths, ids))
		}
		time.Sleep(30 * time.Second) // simulated
		for range 2 {
			leader := all[5].Leader()
			l.editFor(2*time.Minute, all, func() {
				for _, a := range all {
					if a.Leader() != leader || leader == "" {
						t.Fatalf("%s knows the leader %q, want %q", a.name, a.nameOf(a.Leader()), a.nameOf(leader))
					}
				}
			})
			all[slices.IndexFunc(all, (*labAgent).IsLeader)].raft.HandOver("")
			time.Sleep(time.Minute) // simulated
		}
	})
}
