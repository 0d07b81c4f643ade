package main

import (
	"fmt"
	"strings"

	"are-we-alive/pkg/awa"
)

// parseLastState reports whether a host state of Icinga or Nagios is a problem. It is "" before the first check.
func parseLastState(state string) (isDown bool, err error) {
	switch strings.ToLower(state) {
	case "", "up":
		return false, nil
	case "down", "unreachable":
		return true, nil
	}
	return false, fmt.Errorf("%q is not one of up, down or unreachable", state)
}

// keepDown drops the maintenance of the nodes that no agent reaches. Otherwise, silencing a dead node would look like its
// recovery to the monitoring system.
func keepDown(nodes []awa.NodeStatus) {
	for i := range nodes {
		if n := &nodes[i]; n.Verdict != awa.Online && n.Verdict != awa.Unreachable {
			n.Node.Maintenance = ""
		}
	}
}
