package awa

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestNode_HasLabel_groups(t *testing.T) {
	n := Node{UID: "u", Labels: map[string]string{"group": "web"}}.WithGroups([]string{"R&D", "db", "prod", "web"})
	for label, want := range map[string]bool{
		"group=web": true, "group=db": true, "group=R&D": true,
		"group=d": false, "group=DB": false, `group=db","prod`: false, "group=": false, "role=db": false,
	} {
		key, value, _ := strings.Cut(label, "=")
		if got := n.HasLabel(key, value); got != want {
			t.Errorf("%s: got %v", label, got)
		}
	}
}

// An older version may have stored any value.
func TestNode_invalidGroups(t *testing.T) {
	for _, value := range []string{`"db"`, `["db",1]`, `["db",""]`, `["db","\u001b"]`,
		`["db"` + strings.Repeat(`,"x"`, MaxGroups) + `]`} {
		data := `{"name":"a","host":"a","port":1,"member_of":` + value + `}`
		if err := (Edit{Action: Create, Data: []byte(data), Key: "k"}).Check(); err == nil {
			t.Errorf("an edit with %s is valid", value)
		}
		n := Node{Extra: map[string]json.RawMessage{KeyGroups: []byte(value)}}
		if n.HasLabel(LabelGroup, "db") {
			t.Errorf("%s has the group db", value)
		}
	}
}

func TestFitGroups(t *testing.T) {
	for _, width := range []int{1, MaxLabelValue} {
		groups := []string{"a\nb"}
		for i := range 2 * MaxGroups {
			groups = append(groups, fmt.Sprintf("%0*d", width, i))
		}
		fit, rest := FitGroups(groups)
		stored := Node{}.WithGroups(fit).Groups()
		if len(stored) == 0 || len(stored)+len(rest) != len(groups) {
			t.Errorf("width %d: %d are stored and %d left out", width, len(stored), len(rest))
		}
	}
}

func BenchmarkNode_HasLabel(b *testing.B) {
	n := Node{}.WithGroups([]string{"berlin", "databases", "debian", "europe", "production", "webservers"})
	b.ReportAllocs()
	for b.Loop() {
		n.HasLabel(LabelGroup, "production")
	}
}
