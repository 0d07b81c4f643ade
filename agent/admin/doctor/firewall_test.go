package doctor

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"are-we-alive/test/support/testaid"
)

// testdata/ruleset.json is the output of nft --json --terse list ruleset for testdata/ruleset.nft.
func TestBlockingChains(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "ruleset.json"))
	testaid.NoError(t, err)
	want := []chain{{"inet", "wall", "incoming"}, {"ip", "extra", "rejects"}, {"ip6", "six", "delegates"}}
	if got := blockingChains(string(text), 25483); !slices.Equal(got, want) {
		t.Errorf("the chains are %v, want %v", got, want)
	}
	if got := blockingChains("Operation not permitted", 25483); got != nil {
		t.Errorf("an error has the chains %v", got)
	}
}

func TestDeclares(t *testing.T) {
	for c, want := range map[chain]bool{
		{"inet", "wall", "incoming"}: true,
		{"ip", "extra", "rejects"}:   true, // without its family
		{"ip", "wall", "incoming"}:   false,
		{"ip", "filter", "INPUT"}:    false,
	} {
		if got := declares(filepath.Join("testdata", "ruleset.nft"), c); got != want {
			t.Errorf("the file declares %v: %t, want %t", c, got, want)
		}
	}
}

func TestIptablesMayBlock(t *testing.T) {
	for rules, want := range map[string]bool{
		"-P INPUT ACCEPT\n":                   false,
		"-P INPUT DROP\n":                     true,
		"-P INPUT ACCEPT\n-A INPUT -j DROP\n": true,
		"-P INPUT DROP\n-A INPUT -p tcp -m tcp --dport 7 -j ACCEPT\n-A INPUT -j DROP\n": false,
	} {
		if got := iptablesMayBlock(rules, 7); got != want {
			t.Errorf("%q may block: %t, want %t", rules, got, want)
		}
	}
}
