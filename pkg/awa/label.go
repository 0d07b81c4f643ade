package awa

import (
	"fmt"
	"strings"
)

// ParseLabel parses KEY=VALUE, which selects the nodes with that label. The error quotes the invalid input.
func ParseLabel(s string) (key, value string, err error) {
	key, value, ok := strings.Cut(s, "=")
	if !ok || value == "" {
		return "", "", fmt.Errorf("%q is not a label with a value: write it as role=database", Clip(s))
	}
	return key, value, CheckLabels(map[string]string{key: value})
}

// HasLabel reports whether n has a label with this value. For LabelGroup, any of its Groups counts too.
func (n Node) HasLabel(key, value string) bool {
	own, ok := n.Labels[key]
	if ok && own == value {
		return true
	}
	return key == LabelGroup && n.isIn(value)
}

// HasLabels reports whether n has all of these labels.
func (n Node) HasLabels(labels map[string]string) bool {
	for key, value := range labels {
		if !n.HasLabel(key, value) {
			return false
		}
	}
	return true
}
