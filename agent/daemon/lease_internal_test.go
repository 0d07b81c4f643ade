package daemon

import (
	"strings"
	"testing"
)

// Addresses are letters. The lease began with a, and v floats.
func TestLeaseAddresses_next(t *testing.T) {
	for name, c := range map[string]struct{ polls, want string }{
		"a new lease":                        {"a,b,b,b", "aaab"},
		"a late interface":                   {",,,a", "aaaa"},
		"a floating address comes first":     {"v,v,av,a", "aaaa"},
		"it comes long before":               {"v,v,v,av,a", "aavaa"},
		"only a floating address is left":    {"av,v,v,v,v", "aaaaa"},
		"a new lease beside a floating one":  {"av,bv,bv,bv", "aaab"},
		"two new addresses can't be decided": {"bv,bv,bv,bv", "aaaa"},
	} {
		var seen leaseAddresses
		current, got := "a", ""
		for present := range strings.SplitSeq(c.polls, ",") {
			current = seen.next("a", current, strings.Split(present, ""))
			got += current
		}
		if got != c.want {
			t.Errorf("%s: the hosts are %s, want %s", name, got, c.want)
		}
	}
}
