package replica

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/support/testlist"
)

// A recovery happens at second 100, and a voter is later asked whether it had a leader at that moment.
func TestLedRecord(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(1_800_000_000+int64(second), 0) }
	later := awa.NewHistory(testlist.History).Doubtful(at(100))
	for name, test := range map[string]struct {
		gapFrom, gapTo int // the seconds without a leader
		killed         bool
		asked          int
		want           leaderEvidence
	}{
		"always a leader":                   {0, 0, false, 200, hadLeader},
		"an election at that moment":        {99, 102, false, 200, hadLeader},
		"the majority died just before":     {103, 150, false, 200, hadNoLeader},
		"the same, asked at once":           {103, 150, false, 104, tooEarlyToTell},
		"the majority died later":           {110, 150, false, 200, hadLeader},
		"it was killed just afterwards":     {103, 150, true, 200, hadLeader},
		"it was killed just before":         {100, 102, true, 200, hadNoLeader},
		"it had no leader until afterwards": {0, 102, false, 200, hadNoLeader},
	} {
		record := &leaderPeriodLog{}
		dir := t.TempDir()
		for second := range test.asked {
			if test.killed && second == test.gapFrom {
				testaid.NoError(t, writeWithoutTruncating(filepath.Join(dir, leaderPeriodsFile), record.encode(true)))
				record = &leaderPeriodLog{}
				record.load(dir)
			}
			record.note(testlist.History, second < test.gapFrom || second >= test.gapTo, at(second))
		}
		voter := awa.Self{LedDuring: record.report(testlist.History, at(test.asked))}
		if got := evidenceFrom(voter, later, at(test.asked)); got != test.want {
			t.Errorf("%s: the evidence is %d, want %d", name, got, test.want)
		}
	}
}

// The record fits into one sector regardless of the number of periods, and a damaged file counts as empty.
func TestLedRecord_file(t *testing.T) {
	record := &leaderPeriodLog{}
	dir := t.TempDir()
	history := awa.NewHistory(testlist.History).Replacing(testlist.History, awa.VoterMark{Since: 1 << 40, Sum: 1 << 31})
	for minute := range 100 {
		record.note(history, true, time.Now().Add(time.Duration(minute)*time.Minute))
	}
	text := record.encode(true)
	if len(text) != leaderPeriodsFileSize {
		t.Errorf("the file has %d bytes", len(text))
	}
	for content, want := range map[string]int{string(text): awa.MaxPeriods, string(text[:100]): 0, "": 0} {
		testaid.NoError(t, os.WriteFile(filepath.Join(dir, leaderPeriodsFile), []byte(content), 0o600))
		loaded := &leaderPeriodLog{}
		loaded.load(dir)
		if got := len(loaded.report(history, time.Now())); got != want {
			t.Errorf("%q has %d periods, want %d", content, got, want)
		}
	}
}
