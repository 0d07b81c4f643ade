package awa

import (
	"cmp"
	"slices"
	"time"
)

// Vitals is what an agent says of its server's health, besides its health codes. In Self, the times are by that agent's
// clock, and in a NodeStatus by the queried agent's. Readers derive codes from it; see Derived.
type Vitals struct {
	// Checks are the results of the local checks, sorted by name.
	Checks []CheckResult `json:"checks,omitempty"`
	// Crash is the server's last unexpected reboot within CrashShownPeriod.
	Crash *Crash `json:"crash,omitempty"`
	// Loss is its packet loss.
	Loss *Loss `json:"loss,omitempty"`
	// BrokenPaths are the paths from the agent that have worked and no longer do, at most MaxSees.
	BrokenPaths []BrokenPath `json:"broken_paths,omitempty"`
	// Disks says what is wrong with the server's file systems, by health code: "/var/log has no space left". The codes
	// are also in Self.Health, unless they are derived. The map must not be modified.
	Disks map[HealthCode]string `json:"disks,omitempty"`
	// Volumes has the file systems that the texts in Disks name. Read it with VolumesOf. The map must not be modified.
	Volumes map[HealthCode]VolumeFaults `json:"volumes,omitempty"`
}

// ShowProblem reports whether anything is wrong at the time now, which is by the clock of the vitals.
func (v Vitals) ShowProblem(now time.Time) bool {
	notOK := func(c CheckResult) bool { return c.State != CheckOK }
	hasBadPath := v.Loss.IsLossy() || len(v.BrokenPaths) > 0
	return v.Crash.Warns(now) || hasBadPath || len(v.Disks) > 0 || slices.ContainsFunc(v.Checks, notOK)
}

// ByOwnClock returns another agent's vitals with times by this agent's clock, given how far the other clock is ahead. It
// leaves out the crash, whose time must not vary with the skew: a node's history converts it once.
func (v Vitals) ByOwnClock(skew time.Duration) Vitals {
	v.Crash = nil
	v.Loss = lossBy(v.Loss, skew)
	v.BrokenPaths = brokenPathsBy(v.BrokenPaths, skew)
	return v
}

// lossBy returns an agent's loss with times by this agent's clock, given how far the other clock is ahead.
func lossBy(theirs *Loss, skew time.Duration) *Loss {
	if !theirs.IsLossy() {
		return theirs
	}
	ours := *theirs
	if theirs.Link != nil {
		link := *theirs.Link
		link.Since = unixBy(link.Since, skew)
		ours.Link = &link
	}
	ours.Paths = slices.Clone(theirs.Paths)
	for i := range ours.Paths {
		ours.Paths[i].Since = unixBy(ours.Paths[i].Since, skew)
	}
	return &ours
}

// brokenPathsBy returns an agent's broken paths with times by this agent's clock, given how far the other clock is ahead.
func brokenPathsBy(theirs []BrokenPath, skew time.Duration) []BrokenPath {
	ours := slices.Clone(theirs)
	for i := range ours {
		ours[i].Since = unixBy(ours[i].Since, skew)
	}
	return ours
}

// unixBy converts Unix seconds of a clock that is ahead by skew to this agent's clock.
func unixBy(theirs int64, skew time.Duration) int64 {
	return min(max(theirs-int64(skew.Round(time.Second).Seconds()), 0), MaxUnix)
}

func (v Vitals) check() error {
	return cmp.Or(
		checkResults(v.Checks),
		v.Crash.check(),
		v.Loss.check(),
		checkBrokenPaths(v.BrokenPaths),
		checkDisks(v.Disks),
		checkVolumes(v.Volumes),
	)
}

// maxDiskCodes limits Vitals.Disks and Vitals.Volumes. It leaves room for the codes of later versions.
const maxDiskCodes = 8

func checkDisks(disks map[HealthCode]string) error {
	err := checkRange("the size of disks", len(disks), maxDiskCodes)
	for code, detail := range disks {
		err = cmp.Or(err,
			checkWord("a code in disks", string(code), false),
			checkRange("the size of a text in disks", len(detail), MaxText),
		)
	}
	return err
}
