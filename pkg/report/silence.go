package report

import (
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// noteSilenced records a finding that a silence covers, if the check would otherwise cover it. A health code stays among
// the active codes, as OK.
func (r *Result) noteSilenced(f finding, nodes map[nodeKey]*awa.NodeStatus) {
	isSelected := func(n awa.Node) bool { return nodes[keyOf(n)] != nil }
	if !slices.ContainsFunc(f.Concerned(), isSelected) || r.isMaintained(f) {
		return
	}
	r.silenced = append(r.silenced, *f.Silenced)
	if f.IsHealthCode() {
		r.health = append(r.health, f)
	}
}

// isMaintained reports whether a finding concerns a node that is under maintenance.
func (r Result) isMaintained(f finding) bool {
	return slices.ContainsFunc(f.Concerned(), func(n awa.Node) bool { return n.InMaintenance(r.at) })
}

// silenceRemarks names the first few silenced problems, and counts the others.
func (r Result) silenceRemarks() []string {
	all := diagnosis.SilenceSentences(r.silenced, func(end time.Time) string { return diagnosis.Clock(end, r.at) })
	if len(all) <= few {
		return all
	}
	return append(all[:few-1], words.Count(len(all)-few+1, "more silence"))
}

// silenceOf returns the silence that covers a problem of a node, or nil.
func (r Result) silenceOf(n *awa.NodeStatus, code awa.HealthCode) *awa.Silence {
	return diagnosis.SilenceOf(n, code, r.at)
}

// silenceNotes describes the silences of a node, for its row.
func (r Result) silenceNotes(n awa.Node) []string {
	return each(n.Silences(r.at), func(s awa.Silence) string {
		return diagnosis.SilenceNote(s, diagnosis.Clock(s.Until, r.at))
	})
}

// withoutSilences returns a status in which nothing is silenced. It doesn't modify st.
func withoutSilences(st awa.ClusterStatus) awa.ClusterStatus {
	st.Nodes = slices.Clone(st.Nodes)
	for i := range st.Nodes {
		st.Nodes[i].Node = st.Nodes[i].Node.WithSilences(nil)
	}
	return st
}

// silenceColumns returns the fields of a point whose problem can be silenced.
func silenceColumns[T any](silenceOf func(T) *awa.Silence) []column[T] {
	return []column[T]{
		optional("silenced_until", "the end of its silence, in Unix seconds; omitted if it isn't silenced",
			func(_ *Result, subject T) (int64, bool) {
				s, isSilenced := ifSet(silenceOf(subject))
				return s.Until.Unix(), isSilenced
			}),
		optional("silence_reason", "the reason of that silence, if it has one",
			func(_ *Result, subject T) (string, bool) {
				s, _ := ifSet(silenceOf(subject))
				return s.Reason, s.Reason != ""
			}),
	}
}

// coveringSilence returns the silence that covers the finding, or nil.
func (f *finding) coveringSilence() *awa.Silence {
	if f.Silenced == nil {
		return nil
	}
	return &f.Silenced.Silence
}
