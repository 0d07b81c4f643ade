package doctor

import (
	"testing"

	"are-we-alive/pkg/awa"
)

func TestIsWell_onlyForTheRightAgent(t *testing.T) {
	e := exam{local: func() local { return local{self: awa.Self{Cluster: "ours"}} }}
	web2 := awa.Self{Name: "web2", UID: "2", Cluster: "ours", Kinds: awa.LaterKinds()}
	stranger := awa.Self{Name: "web2", UID: "2", Cluster: "theirs"}
	address := awa.Node{Name: "192.0.2.2"}
	for name, test := range map[string]struct {
		answer answer
		want   bool
	}{
		"the node's agent":                {answer{node: awa.Node{Name: "web2", UID: "2"}, self: web2}, true},
		"an agent with another uid":       {answer{node: awa.Node{Name: "web2", UID: "3"}, self: web2}, false},
		"the agent of a new node":         {answer{node: awa.Node{Name: "WEB2"}, self: web2}, true},
		"another agent than a new node's": {answer{node: awa.Node{Name: "web3"}, self: web2}, false},
		"any agent at an address of join": {answer{node: address, joining: true, self: web2}, true},
		"another cluster at that address": {answer{node: address, joining: true, self: stranger}, false},
	} {
		if got := e.isWell(test.answer); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
