package awa

import (
	"encoding/json"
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
