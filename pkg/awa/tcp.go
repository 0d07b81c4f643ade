package awa

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// KeyTCP is the JSON key that marks a node without an agent. Its value is an array of ports, starting with
// Node.Port.
const KeyTCP = "tcp"

// KeyImported is the JSON key in which awa-agent node import records the name of a node's source.
const KeyImported = "imported"

// KeyImportRecord is the JSON key in which awa-agent node import records what it read, for its next run.
const KeyImportRecord = "import_record"

// MaxPorts is how many ports a node without an agent may have.
const MaxPorts = 8

// PortClosed is the error of a node without an agent that refuses connections.
const PortClosed = "port closed"

// TCP returns the ports of a node of KindTCP. Such a node is online while any of them is open.
// TCP returns nil for other nodes, including a node for which an agent has since registered.
func (n Node) TCP() []Port {
	value, ok := n.Extra[KeyTCP]
	if !ok || n.UID != "" {
		return nil
	}
	ports, _ := readPorts(value) // older versions accept any value
	return ports
}

// WithTCP returns n as a node without an agent. If ports is empty, it returns n unchanged.
func (n Node) WithTCP(ports []Port) Node {
	if len(ports) == 0 {
		return n
	}
	return n.withExtra(KeyTCP, ports)
}

// Imported returns the source from which a node without an agent was imported, "" for none.
func (n Node) Imported() (source string) {
	if n.Kind() == KindAgent || json.Unmarshal(n.Extra[KeyImported], &source) != nil {
		return ""
	}
	return source
}

// readPorts decodes the value of KeyTCP. null means no ports.
func readPorts(value json.RawMessage) (ports []Port, err error) {
	err = json.Unmarshal(value, &ports)
	isEmptyArray := ports != nil && len(ports) == 0
	if err != nil || isEmptyArray || len(ports) > MaxPorts {
		return nil, Faultf(ErrBadInput, "tcp must be an array of 1 to %d ports, such as [22, 443]", MaxPorts)
	}
	return ports, nil
}

// ParsePorts parses a comma-separated list of ports.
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

// PortsText is the inverse of ParsePorts.
func PortsText(ports []Port) string {
	words := make([]string, len(ports))
	for i, p := range ports {
		words[i] = p.String()
	}
	return strings.Join(words, ",")
}
