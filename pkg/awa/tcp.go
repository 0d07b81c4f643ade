package awa

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// KeyTCP is the key of a node without an agent: an array of its ports, the first of which is also Node.Port.
const KeyTCP = "tcp"

// KeyImported is the key of a node that awa-agent node import has added: the name of its source.
const KeyImported = "imported"

// MaxPorts is how many ports a node without an agent may have.
const MaxPorts = 8

// PortClosed is the error of a node without an agent that refuses connections.
const PortClosed = "port closed"

// TCP returns the ports of a node without an agent, which is online while one of them accepts connections. It returns nil
// for all other nodes, also once an agent has registered for this one.
func (n Node) TCP() []Port {
	value, ok := n.Extra[KeyTCP]
	if !ok || n.UID != "" {
		return nil
	}
	ports, _ := readPorts(value) // older programs accept any value
	return ports
}

// WithTCP returns the node as one without an agent. Without ports it stays as it is.
func (n Node) WithTCP(ports []Port) Node {
	if len(ports) == 0 {
		return n
	}
	extra := map[string]json.RawMessage{}
	maps.Copy(extra, n.Extra)
	extra[KeyTCP], _ = json.Marshal(ports) // which can't fail
	n.Extra = extra
	return n
}

// Imported returns the source from which a node without an agent was imported, "" for none.
func (n Node) Imported() (source string) {
	if n.TCP() == nil || json.Unmarshal(n.Extra[KeyImported], &source) != nil {
		return ""
	}
	return source
}

// readPorts reads the value of KeyTCP; null has none.
func readPorts(value json.RawMessage) (ports []Port, err error) {
	if json.Unmarshal(value, &ports) != nil || ports != nil && len(ports) == 0 || len(ports) > MaxPorts {
		return nil, Faultf(ErrBadInput, "tcp must be an array of 1 to %d ports, such as [22, 443]", MaxPorts)
	}
	return ports, nil
}

// ParsePorts reads ports with commas between them.
func ParsePorts(s string) (ports []Port, err error) {
	for word := range strings.SplitSeq(s, ",") {
		p, err := ParsePort(strings.TrimSpace(word))
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ports, p) {
			ports = append(ports, p)
		}
		if len(ports) > MaxPorts {
			return nil, fmt.Errorf("%q has too many ports: give at most %d", Clip(s), MaxPorts)
		}
	}
	return ports, nil
}

// PortsText returns ports as ParsePorts reads them.
func PortsText(ports []Port) string {
	words := make([]string, len(ports))
	for i, p := range ports {
		words[i] = p.String()
	}
	return strings.Join(words, ",")
}

// CountAgents returns how many of the nodes are meant to have an agent.
func CountAgents(nodes []NodeStatus) (agents int) {
	for i := range nodes {
		if nodes[i].Node.TCP() == nil {
			agents++
		}
	}
	return agents
}
