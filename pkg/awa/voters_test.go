package awa_test

import (
	"testing"

	"are-we-alive/pkg/awa"
)

func TestVoterMark_After(t *testing.T) {
	founder := awa.VoterSet{}.Then(1, []string{"a"})
	three := founder.Then(8, []string{"a", "b", "c"})
	for name, test := range map[string]struct {
		set, old awa.VoterSet
		after    bool
	}{
		"other voters, later":                 {three, founder, true},
		"other voters, earlier":               {founder, three, false},
		"any voters and none":                 {founder, awa.VoterSet{}, true},
		"the same voters in another order":    {three.Then(20, []string{"c", "a", "b"}), three, false},
		"the same voters, after others":       {three.Then(30, founder.UIDs), founder, true},
		"a founder that lengthened its log":   {founder.Then(500, founder.UIDs), three, false},
		"the voters and that founder":         {three, founder.Then(500, founder.UIDs), true},
		"a founder that is alone again":       {three.Then(30, founder.UIDs), three, true},
		"a released version, which has Index": {awa.VoterSet{Index: 9, UIDs: []string{"b"}}, three, true},
	} {
		if got := test.set.Mark().After(test.old.Mark()); got != test.after {
			t.Errorf("%s: After is %t", name, got)
		}
	}
	a, b := founder.Then(8, []string{"x"}).Mark(), three.Mark()
	if a.After(b) == b.After(a) {
		t.Error("two sets of the same position have no order")
	}
}

func TestParseVoterMark(t *testing.T) {
	for _, want := range []awa.VoterMark{{}, {Since: 12, Sum: 0x5f3a0c21}} {
		if got, err := awa.ParseVoterMark(want.String()); got != want || err != nil {
			t.Errorf("%q is read as %v (%v)", want, got, err)
		}
	}
	for _, text := range []string{"12", ".", "-1.a", "1.123456789", "1.a.b"} {
		if _, err := awa.ParseVoterMark(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestHistory_Overlooked(t *testing.T) {
	first := awa.NewHistory(awa.History{})
	second := awa.NewHistory(first)
	lost := awa.VoterSet{Index: 5, UIDs: []string{"a"}}
	newer, older := lost.Then(9, []string{"a", "b", "c"}), awa.VoterSet{Index: 2, UIDs: []string{"b"}}
	h, err := awa.ParseHistory(awa.NewHistory(second).Replacing(second, lost.Mark()).String())
	if err != nil || !h.IsSelfMade() || h.IsDoubtful() || !h.Overlooked(second, newer.Mark()) {
		t.Errorf("%s has not overlooked newer voters (%v)", h, err)
	}
	lostAgain := newer.Then(12, lost.UIDs)
	if h.Overlooked(second, lostAgain.Mark()) || h.Overlooked(second, older.Mark()) || h.Overlooked(first, newer.Mark()) {
		t.Errorf("%s has overlooked voters that it replaced", h)
	}
}
