package nodeedit

import (
	"fmt"
	"maps"
	"strings"

	"are-we-alive/pkg/awa"
)

// From is --from K=V, which can be repeated. K= removes a label. It is not a map, which would silently keep only the
// last of "--from site=a --from site=b".
type From []string

// Check returns an error unless the flags are valid labels, with one value for each key.
func (f From) Check() error {
	labels := map[string]string{}
	for _, label := range f {
		key, value, ok := strings.Cut(label, "=")
		if !ok {
			return fmt.Errorf("--from %q is not a label: give a label of the agents, such as site=b", awa.Clip(label))
		}
		if earlier, seen := labels[key]; seen && earlier != value {
			return fmt.Errorf("--from has two values for %s, but an agent must match all labels: give one", awa.Clip(key))
		}
		labels[key] = value
	}
	if err := awa.CheckLabels(labels); err != nil {
		return fmt.Errorf("--from: %w", err)
	}
	return nil
}

// applyTo returns a copy of labels with the flags applied.
func (f From) applyTo(labels map[string]string) map[string]string {
	result := map[string]string{}
	maps.Copy(result, labels)
	for _, label := range f {
		key, value, _ := strings.Cut(label, "=")
		result[key] = value
		if value == "" {
			delete(result, key)
		}
	}
	return result
}

// SetsLabel reports whether the flags do more than remove labels.
func (f From) SetsLabel() bool { return len(f.applyTo(nil)) > 0 }

// FirstRemoval returns the first flag of the form K=, or "" if there is none.
func (f From) FirstRemoval() string {
	for _, label := range f {
		if _, value, ok := strings.Cut(label, "="); ok && value == "" {
			return label
		}
	}
	return ""
}

// SetFields sets the edit field that applies the flags to the node old, which is zero for a new node.
func (f From) SetFields(fields map[string]any, old awa.Node) {
	if labels := f.applyTo(old.From()); len(labels) > 0 {
		fields[awa.KeyFrom] = labels
	} else if len(f) > 0 {
		RemoveKey(fields, old, awa.KeyFrom)
	}
}

// Matches reports whether an agent has the labels that f sets.
func (f From) Matches(agent awa.Node) bool { return agent.HasLabels(f.applyTo(nil)) }
