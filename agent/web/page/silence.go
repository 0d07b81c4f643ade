package page

import (
	"slices"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/words"
)

// Aside returns what follows a title: "and 2 more problems", or "with 1 silenced problem". It is "" if both counts are 0.
func Aside(more, silenced int) string {
	switch {
	case more > 0:
		return "and " + words.Count(more, "more problem")
	case silenced > 0:
		return "with " + words.Count(silenced, "silenced problem")
	}
	return ""
}

// silenceCard returns the card of a silence, with the problem that it covers.
func (d NodeData) silenceCard(n awa.NodeStatus, s awa.Silence) card {
	end := d.maintain(n.Node, "End this silence", "--only "+words.ShellWord(diagnosis.ProblemName(s.Code))+" --off")
	c := card{
		State:    Noted,
		Headline: awa.CleanText(diagnosis.SilenceNote(s, moment{d.Now, s.Until}.Clock())),
		Sentence: n.Node.Name + " doesn't report this problem now.",
		Steps:    d.possible([]words.Step{end}),
	}
	switch f := d.silencedFinding(s.Code); {
	case f != nil:
		c.Sentence = f.Headline() + "."
		c.Output = awa.CleanText(f.Why())
		c.Note = "It raises no alarm. Any other problem still does."
	case diagnosis.CanSilence(s.Code) && diagnosis.SilenceOf(&n, s.Code, d.Now) == nil:
		c.Sentence = "The problem has become worse, so this silence doesn't cover it."
	}
	return c
}

// silencedFinding returns the node's problem with a code if a silence covers it, and otherwise nil.
func (d NodeData) silencedFinding(code awa.HealthCode) *diagnosis.Finding {
	if i := slices.IndexFunc(d.Silenced, func(f diagnosis.Finding) bool { return f.Code == code }); i >= 0 {
		return &d.Silenced[i]
	}
	return nil
}
