package events

import (
	"cmp"
	"time"

	"are-we-alive/pkg/awa"
)

// An agent that is cut off from the others can't tell whose line has failed, unless it gets answers from outside of its
// server's subnets. A nearer node proves nothing, because it may run on that server.

const (
	// farPause is the longest pause between such answers that shows a working line. A website is requested once a minute.
	farPause = 3 * time.Minute
	// sweepTime is how much older than its awa.NodeStatus.Age an answer can be at the end of a sweep.
	sweepTime = 10 * time.Second
)

// addFarAnswers notes the answers of a sweep, if the doubt still lasts.
func (d *doubt) addFarAnswers(nodes []awa.NodeStatus, isFar func(*awa.NodeStatus) bool, now time.Time) {
	if !d.Until.Equal(now) {
		return
	}
	for i := range nodes {
		n := &nodes[i]
		at, last := now.Add(-n.Age), cmp.Or(d.farAnswers.Until, d.Since.Add(sweepTime))
		if at.After(last) && at.Sub(last) <= farPause && isOwnAnswer(n) && isFar(n) {
			d.farAnswers = Period{cmp.Or(d.farAnswers.Since, at), at}
		}
	}
}

// isOwnAnswer reports whether a node without an agent has answered this agent's last attempt.
func isOwnAnswer(n *awa.NodeStatus) bool {
	isOwn := len(n.ReportedBy) == 0 && n.Told == 0
	isFailing := n.Web != nil && n.Web.FailingMS > 0 // a website stays online for a while
	return n.Node.UID == "" && n.Verdict == awa.Online && isOwn && !isFailing
}

// hadLine reports whether far nodes have answered throughout a doubt that ends now. Answers at its very end show only that
// the line is back.
func (d *doubt) hadLine(now time.Time) bool {
	far := d.farAnswers
	return !far.Since.IsZero() && now.Sub(far.Since) > together && now.Sub(far.Until) <= farPause
}
