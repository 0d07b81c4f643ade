package replica

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

func makeOutboundOnly(c *Config, n *awa.Node) {
	n.UID = c.List.Meta().UID
	n.Extra = map[string]json.RawMessage{awa.KeyOutboundOnly: []byte("true")}
}

// The list that an outbound-only agent gets when it joins may name no agent yet, and nobody calls it with a newer one.
func TestLab_OutboundOnlyJoinsAnEmptyList(t *testing.T) {
	withLab(t, func(l *lab) {
		l.registerDelay = time.Second
		n1 := l.start("n1", "10.0.0.1:1", "", nil)
		synctest.Wait() // n1 has a list, and is not on it
		n2 := l.start("n2", "10.0.0.2:1", "", makeOutboundOnly, n1.addr)
		l.closePort(n2)
		l.waitForListing(n2)
		if log := n2.log.String(); !strings.Contains(log, "state=0") {
			t.Errorf("the list was not empty when n2 joined:\n%s", log)
		}
	})
}
