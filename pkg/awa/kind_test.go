package awa

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func TestNode_Kind(t *testing.T) {
	withTCP := func(value string) Node {
		return Node{Extra: map[string]json.RawMessage{KeyTCP: []byte(value)}}
	}
	for name, test := range map[string]struct {
		node Node
		want NodeKind
	}{
		"an agent":                      {Node{UID: "a"}, KindAgent},
		"an agent that is still to run": {Node{}, KindAgent},
		"ports":                         {Node{}.WithTCP([]Port{22}), KindTCP},
		"ports, then an agent":          {Node{UID: "a"}.WithTCP([]Port{22}), KindAgent},
		"null for the ports":            {withTCP(`null`), KindAgent},
		"invalid ports":                 {withTCP(`"yes"`), KindAgent},
	} {
		if got := test.node.Kind(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestEdit_Parse_agentless(t *testing.T) {
	for keys, want := range map[string]string{ // "" for a valid edit
		`"icmp":true`:                         "",
		`"icmp":null,"tcp":[22]`:              "",
		`"icmp":true,"tcp":null`:              "",
		`"icmp":"yes"`:                        "icmp must be true",
		`"icmp":true,"tcp":[22]`:              "tcp and icmp can't be combined",
		`"watch_from":{"site":"b"}`:           "",
		`"watch_from":null`:                   "",
		`"watch_from":{}`:                     "watch_from must be an object",
		`"watch_from":"site=b"`:               "watch_from must be an object",
		`"watch_from":{"site":1}`:             "watch_from must be an object",
		`"watch_from":{"two words":"b"}`:      `"two words" is not a name for a label`,
		`"watch_from":{"site":"\u001b]0;x "}`: "has a control character",
	} {
		e := Edit{Action: Create, Data: []byte(`{"name":"a","host":"h","port":1,` + keys + `}`)}
		err := e.Check()
		accepted := want == "" && err == nil
		rejected := want != "" && errors.Is(err, ErrBadInput) && strings.Contains(err.Error(), want)
		if !accepted && !rejected {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
		if _, err := (Entry{Edit: e}).Parse(); err != nil { // an older version may have accepted it
			t.Errorf("%s, committed: %v", keys, err)
		}
	}
}

// Invalid labels are ignored. An older version may have stored them, and labels are printed in messages.
func TestNode_From_invalid(t *testing.T) {
	if from := (Node{}).WithPing().WithFrom(map[string]string{"site": "\x1b]0;x"}).From(); from != nil {
		t.Errorf("got %q, want no labels", from)
	}
}

func TestDifferencesText_pingHasNoPort(t *testing.T) {
	tcp, ping := Node{Port: 22}.WithTCP([]Port{22}), Node{Port: DefaultPort}.WithPing()
	const want = `port 22 → none, icmp none → true, tcp 22 → none`
	if got := DifferencesText(tcp, ping); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestParsePorts(t *testing.T) {
	for text, want := range map[string]string{
		"22, 443,22": "22,443", "1,2,3,4,5,6,7,8": "1,2,3,4,5,6,7,8", "1,2,3,4,5,6,7,8,9": "", "22,": "",
	} {
		ports, err := ParsePorts(text)
		if got := PortsText(Node{}.WithTCP(ports).TCP()); got != want || (err != nil) != (want == "") {
			t.Errorf("ParsePorts(%q) = %q, %v; want %q", text, got, err, want)
		}
	}
	for value, valid := range map[string]bool{`null`: true, `[]`: false, `"22"`: false, `[1,2,3,4,5,6,7,8,9]`: false} {
		e := Edit{Action: Create, Data: []byte(`{"name":"a","host":"h","port":1,"tcp":` + value + `}`)}
		if err := e.Check(); (err == nil) != valid {
			t.Errorf("Check with the ports %s = %v, want valid: %t", value, err, valid)
		}
	}
}

func TestNode_agentTakesOverImported(t *testing.T) {
	imported := Node{Extra: map[string]json.RawMessage{KeyImported: []byte(`"hosts"`)}}.WithTCP([]Port{22})
	taken := imported
	taken.UID = testUID
	if imported.Imported() != "hosts" || taken.Imported() != "" || taken.TCP() != nil {
		t.Errorf("sources %q and %q, ports %v", imported.Imported(), taken.Imported(), taken.TCP())
	}
	if n := CountAgents([]NodeStatus{{Node: imported}, {Node: taken}, {}}); n != 2 {
		t.Errorf("%d agents, want 2", n)
	}
}
