package awa

import (
	"errors"
	"strings"
	"testing"
)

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
	const want = `port 22 → none, icmp none → true, tcp ["22"] → none`
	if got := DifferencesText(tcp, ping); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
