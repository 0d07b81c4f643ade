package awa

import "encoding/json"

// KeyFrom is the JSON key that limits which agents watch a node without an agent. Its value is an object of labels.
const KeyFrom = "watch_from"

// From returns the labels that an agent needs to watch n. It returns nil if any agent may, or if n has an agent.
func (n Node) From() map[string]string {
	value, ok := n.Extra[KeyFrom]
	if !ok || n.Kind() == KindAgent {
		return nil
	}
	labels, _ := readFrom(value) // older versions accept any value
	return labels
}

// readFrom decodes and checks the value of KeyFrom.
func readFrom(value json.RawMessage) (labels map[string]string, err error) {
	if json.Unmarshal(value, &labels) != nil || len(labels) == 0 {
		return nil, Faultf(ErrBadInput, `watch_from must be an object of one or more labels, such as {"site": "b"}`)
	}
	if err := CheckLabels(labels); err != nil {
		return nil, Faultf(ErrBadInput, "watch_from: %v", err)
	}
	return labels, nil
}

// WithFrom returns n as a node that only the agents with these labels watch. If there are none, it returns n unchanged.
func (n Node) WithFrom(labels map[string]string) Node {
	if len(labels) == 0 {
		return n
	}
	return n.withExtra(KeyFrom, labels)
}
