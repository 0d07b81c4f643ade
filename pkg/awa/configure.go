package awa

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/words"
)

// The entries of Node.Configured: the node fields that an agent's configuration can set.
const (
	configuredEphemeral = "ephemeral"
	configuredLabel     = "labels." // followed by the label key
)

// Configure returns the node with the labels and Ephemeral from its agent's configuration. It removes values that
// only a previous configuration set. Values set by hand stay unless the configuration overrides them.
func (n Node) Configure(labels map[string]string, ephemeral string) Node {
	all := map[string]string{}
	maps.Copy(all, n.Labels)
	for _, what := range n.Configured {
		if key, ok := strings.CutPrefix(what, configuredLabel); ok {
			delete(all, key)
		} else if what == configuredEphemeral {
			n.Ephemeral = ""
		}
	}
	n.Configured = nil
	for key, value := range labels {
		all[key] = value
		n.Configured = append(n.Configured, configuredLabel+key)
	}
	if ephemeral != "" {
		n.Ephemeral = ephemeral
		n.Configured = append(n.Configured, configuredEphemeral)
	}
	slices.Sort(n.Configured)
	n.Labels = all
	if len(all) == 0 {
		n.Labels = nil
	}
	return n
}

// LabelConfigured reports whether the configuration of the node's agent sets a label.
func (n Node) LabelConfigured(key string) bool {
	return slices.Contains(n.Configured, configuredLabel+key)
}

// EphemeralConfigured reports whether the configuration of the node's agent sets Ephemeral.
func (n Node) EphemeralConfigured() bool { return slices.Contains(n.Configured, configuredEphemeral) }

// ConfiguredAs reports whether n and other have the same Configured, Labels and Ephemeral.
func (n Node) ConfiguredAs(other Node) bool {
	return slices.Equal(n.Configured, other.Configured) && maps.Equal(n.Labels, other.Labels) && n.Ephemeral == other.Ephemeral
}

// ByExpiry is the author of the edit that removes an expired ephemeral node.
const ByExpiry = "expiry"

// ByReturn is the author of the edit that ends a maintenance when the node is back online.
const ByReturn = "its return"

// Expiry returns how long the node may be offline before it is removed. 0 means forever.
func (n Node) Expiry() time.Duration {
	d, err := time.ParseDuration(n.Ephemeral)
	if err != nil {
		return 0
	}
	return d
}

func checkConfigured(all []string) error {
	for _, what := range all {
		key, isLabel := strings.CutPrefix(what, configuredLabel)
		isValidLabel := isLabel && CheckName(key) == nil
		if what != configuredEphemeral && !isValidLabel {
			return fmt.Errorf("configured must name ephemeral or labels.KEY, and not %q", words.Clip(what))
		}
	}
	if len(all) > MaxLabels+1 {
		return fmt.Errorf("configured names %d things: at most %d are allowed", len(all), MaxLabels+1)
	}
	return nil
}
