package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"are-we-alive/pkg/words"
)

// Span is a time in which a node had one state. The time between spans is unknown.
type Span struct {
	From, To time.Time
	State    State
	Low      bool   // the node was online, though with a problem
	What     string // "reboot"; may be "" while the node is Up
	// Lasted is how long the problem lasted, which can be more than the span shows, or less if the node was flapping.
	Lasted time.Duration
}

// slots is the resolution of a timeline. It bounds the size of the drawing, however often a node flaps. The shortest
// span gets one slot, which is wide enough to be seen.
const slots = 240

// timeline is the drawing of a node's spans.
type timeline struct {
	Shapes  []shape // in the order in which they are painted
	Caption caption
	Summary string // for a screen reader, and for hovering
}

// Slots returns the width of the box that the shapes are in.
func (timeline) Slots() int { return slots }

// shape is all bars that look the same.
type shape struct {
	Class string
	Path  string // in a box that is slots wide and 20 high
}

// caption names the worst span that has room for it. Its Text is "" if there is none.
type caption struct {
	Text   string
	State  State
	X      float64 // percent
	Before bool    // it ends at X
	Inside bool    // it is within its span
	Low    bool    // as in its span
}

// Class returns the class that makes the caption readable on what is behind it.
func (c caption) Class() string {
	if c.Inside && !c.Low && c.State != InMaintenance {
		return "on-bar"
	}
	return cmp.Or(string(c.State), "up")
}

// Y returns the caption's baseline.
func (c caption) Y() int {
	if c.Inside && c.Low {
		return 10
	}
	return 14
}

// look is what a slot shows. The zero look means no problem.
type look struct {
	state State
	low   bool
}

// rank orders looks, the worst first. Any downtime is worse than a problem of an online node.
func (l look) rank() int {
	if l.low || l.state == Up || l.state == InMaintenance {
		return len(byGravity) + l.state.rank()
	}
	return l.state.rank()
}

func (s Span) look() look { return look{s.State, s.Low} }

// slotsOf returns the first slot of a span, and the one after its last. A span with a problem has at least one.
func (a axis) slotsOf(s Span) (first, end int) {
	first = int(math.Round(slots * a.share(s.From)))
	end = int(math.Round(slots * a.share(s.To)))
	if s.State != Up {
		first = min(first, slots-1)
		end = max(end, first+1)
	}
	return first, end
}

func newTimeline(a axis, spans []Span) timeline {
	var known [slots]bool
	var looks [slots]look
	for _, s := range spans {
		first, end := a.slotsOf(s)
		for i := first; i < end; i++ {
			known[i] = known[i] || s.State == Up || s.Low
			if s.look().rank() < looks[i].rank() {
				looks[i] = s.look()
			}
		}
	}
	t := timeline{Caption: newCaption(a, spans, &looks), Summary: summarize(a, spans)}
	if path := bars(0, 20, func(i int) bool { return known[i] }); path != "" {
		t.Shapes = append(t.Shapes, shape{"up", path})
	}
	all := slices.SortedFunc(slices.Values(looks[:]), func(a, b look) int { return cmp.Compare(b.rank(), a.rank()) })
	for _, l := range slices.Compact(all) {
		has := func(i int) bool { return looks[i] == l }
		switch {
		case l.low:
			t.Shapes = append(t.Shapes, shape{string(l.state), bars(13, 7, has)})
		case l.state != Up:
			t.Shapes = append(t.Shapes, shape{string(l.state), bars(1, 18, has)})
		}
	}
	return t
}

// bars returns an SVG path with a rectangle for each run of slots.
func bars(top, height int, has func(slot int) bool) string {
	var path strings.Builder
	for first := 0; first < slots; first++ {
		end := first
		for end < slots && has(end) {
			end++
		}
		if end > first {
			fmt.Fprintf(&path, "M%d %dH%dv%dH%[1]dz", first, top, end, height)
			first = end
		}
	}
	return path.String()
}

const (
	// slotsPerLetter is the width of a caption's letter on the narrowest timeline.
	slotsPerLetter = 5.5
	// maxCaption limits what a span is called, in bytes.
	maxCaption = 30
	// captionTries limits the spans for which a caption is tried.
	captionTries = 20
)

// newCaption names the worst span beside which there is room. Of equal spans it prefers the one that still lasts, and
// then the longest.
func newCaption(a axis, spans []Span, looks *[slots]look) caption {
	named := slices.DeleteFunc(slices.Clone(spans), func(s Span) bool { return s.What == "" })
	weight := func(s Span) time.Duration {
		if a.isCurrent(s) {
			return math.MaxInt64
		}
		return s.Lasted
	}
	slices.SortStableFunc(named, func(s, t Span) int {
		return cmp.Or(cmp.Compare(s.look().rank(), t.look().rank()), cmp.Compare(weight(t), weight(s)))
	})
	for _, s := range named[:min(captionTries, len(named))] {
		texts := []string{words.Shorten(s.What, maxCaption)}
		if s.State != Up && !a.isCurrent(s) { // the status has the duration of a current span
			texts = slices.Insert(texts, 0, texts[0]+", "+words.Lasted(s.Lasted))
		}
		for _, text := range texts {
			if c, fits := placeCaption(a, s, text, looks); fits {
				return c
			}
		}
	}
	return caption{}
}

// isCurrent reports whether a span reaches the end of the axis.
func (a axis) isCurrent(s Span) bool { return !s.To.Before(a.to) }

// placeCaption puts a text after or before the bars that a span is a part of, or at the start of a span that is Up.
func placeCaption(a axis, s Span, text string, looks *[slots]look) (c caption, fits bool) {
	width := int(slotsPerLetter * float64(utf8.RuneCountInString(text)+1))
	isMarked := func(l look) bool { return l.state != Up }
	isFree := func(first, end int) bool {
		return first >= 0 && end <= slots && !slices.ContainsFunc(looks[first:end], isMarked)
	}
	first, end := a.slotsOf(s)
	if s.State == Up {
		end = first
	}
	for first > 0 && s.Low && looks[first-1].low {
		first--
	}
	for end < slots && s.Low && looks[end].low {
		end++
	}
	c = caption{Text: text, State: s.State, Low: s.Low}
	switch {
	case isFree(end, end+width):
		c.X = percent(float64(end) / slots)
	case isFree(first-width, first):
		c.X = percent(float64(first) / slots)
		c.Before = true
	case end-first >= width:
		c.Inside = true
		c.X = percent(float64(first) / slots)
	default:
		return caption{}, false
	}
	return c, true
}

// summarize describes the last few problems in words.
func summarize(a axis, spans []Span) string {
	var described []string
	problems := 0
	for _, s := range slices.Backward(spans) {
		if s.State == Up {
			continue
		}
		problems++
		if len(described) < words.Few {
			described = append(described, fmt.Sprintf("%s for %s from %s", words.Shorten(s.What, maxCaption),
				words.Lasted(s.Lasted), moment{a.to, s.From}.Clock()))
		}
	}
	switch {
	case len(spans) == 0:
		return "not measured"
	case problems == 0:
		return "no outage recorded"
	case problems > len(described):
		described = append(described, words.More(problems-len(described)))
	}
	return strings.Join(described, "; ")
}
