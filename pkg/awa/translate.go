package awa

import "cmp"

// Each version stores unknown keys as they were sent: it keeps empty values, sorts the keys after the known ones,
// and repeats the cluster name in every later change of that node. Versions that know different keys therefore
// encode the same change differently, and equal lists get different digests.

// Translator re-encodes, in order, the changes of a version without digests as this version would encode them.
// Changes of later versions must not be translated, because digests depend on their exact encoding.
type Translator struct {
	ClusterName string // before the next change
}

// Translate returns c as this version would have encoded it.
func (t *Translator) Translate(c Change) Change {
	d, err := c.parse()
	if err != nil {
		return c
	}
	if d.ClusterName == t.ClusterName {
		d.ClusterName = ""
	}
	t.ClusterName = cmp.Or(d.ClusterName, t.ClusterName)
	d.node.Changed = 0
	if data, err := encodeData(c.Action, d.node, d.stamps); err == nil {
		c.Data = data
	}
	return c
}

// Same reports whether two changes have the same id and effect, ignoring encoding and Raft log position.
func (c Change) Same(other Change) bool {
	if c.ID != other.ID || c.Action != other.Action || c.Key != other.Key {
		return false
	}
	if c.Data == other.Data {
		return true
	}
	a, errA := c.parse()
	b, errB := other.parse()
	return errA == nil && errB == nil && len(Differences(a.node, b.node)) == 0
}
