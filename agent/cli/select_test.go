package cli

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestSelection_suggestsName(t *testing.T) {
	var list []awa.Node
	for name := range strings.FieldsSeq("web01 web07 web17 db1.example.test mail.eu mail.us") {
		list = append(list, awa.Node{Name: name})
	}
	const none = "shows the names"
	for typed, want := range map[string]string{
		"web7":               ". Did you mean web07?",
		"WEB007":             ". Did you mean web07?",
		"wbe07":              ". Did you mean web07?",
		"web07.example.test": ". Did you mean web07?",
		"db1":                ". Did you mean db1.example.test?",
		"web01 web7":         ". Did you mean web07?",
		"web08":              none,
		"mail":               none,
	} {
		if _, err := (selection{Name: strings.Fields(typed)}).of(list); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", typed, err, want)
		}
	}
}
