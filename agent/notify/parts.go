package notify

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// part is one text of a message. A service with incidents gets one for each problem, and other services one in all.
type part struct {
	id   partID
	text delivery.Text
}

// partID is the same for the texts that tell the same state of the same problem. It is zero for a whole message.
type partID struct {
	incident string
	severity awa.Severity
	since    int64 // the start of that state in Unix milliseconds
}

// TextsFor returns the texts that a target gets for the message, in order.
func (m Message) TextsFor(t Target) []delivery.Text {
	var texts []delivery.Text
	for _, p := range m.story.parts(t) {
		texts = append(texts, p.text)
	}
	return texts
}

// parts returns the texts for a target, the worst first.
func (s story) parts(t Target) []part {
	if !t.URL.HasIncidents() {
		if text := s.text(t.Resolved); text != (delivery.Text{}) {
			return []part{{text: text}}
		}
		return nil
	}
	var parts []part
	for _, f := range s.alarms {
		if !f.Redundant {
			parts = append(parts, s.opening(f))
		}
	}
	slices.SortStableFunc(parts, func(a, b part) int { return diagnosis.CompareSeverity(b.text.Severity, a.text.Severity) })
	if t.Resolved {
		for _, e := range s.ends {
			parts = append(parts, s.closing(e))
		}
	}
	return parts
}

// opening returns the part that opens or repeats the incident of an alarm.
func (s story) opening(f diagnosis.Finding) part {
	s.alarms = []diagnosis.Finding{f}
	s.ends = nil
	s.open = nil
	text := s.text(false)
	key := f.Subject(s.status.ClusterName)
	text.Incident = s.incidentOf(key)
	text.Escalates = s.escalated[key]
	return part{partID{text.Incident, text.Severity, f.Since.UnixMilli()}, text}
}

// closing returns the part that closes the incident of a problem, even if people would not be told of that end.
func (s story) closing(e end) part {
	s.alarms = nil
	s.ends = []end{e}
	s.open = nil
	text := s.text(true)
	if text.Title == "" {
		text = delivery.Text{Title: s.prefix() + "The problem has ended", Severity: awa.SeverityOK}
	}
	text.Incident = s.incidentOf(record{Event: e.event, Cluster: s.status.ClusterName}.subject())
	return part{partID{text.Incident, text.Severity, e.event.At.UnixMilli()}, text}
}

// incidentOf returns the id of a subject's incident. All agents compute the same, so that any of them can close it.
func (s story) incidentOf(key subject) string {
	id := fmt.Appendf(nil, "%q %q %d %q %q", s.status.Cluster, key.Cluster, key.Node, key.Code, key.Name)
	sum := sha256.Sum256(append(id, key.Peer...))
	return "awa-" + hex.EncodeToString(sum[:16])
}
