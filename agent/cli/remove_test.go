package cli

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestConfirmRemoval(t *testing.T) {
	nodes := []awa.Node{{ID: 1, Name: "app1"}, {ID: 2, Name: "app2"}}
	for answer, want := range map[string]bool{"y\n": true, "n\n": false, "\n": false, "": false} {
		var out strings.Builder
		err := confirmRemoval(streams{strings.NewReader(answer), &out, &out}, nodes)
		if (err == nil) != want || !strings.Contains(out.String(), "app2") {
			t.Errorf("confirmRemoval with %q = %v after %q, want the nodes shown, and consent: %t", answer, err, &out, want)
		}
	}
}
