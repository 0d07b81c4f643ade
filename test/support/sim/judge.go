package sim

import (
	"fmt"
	"time"

	"are-we-alive/pkg/awa"
)

// Judge compares what the agents of a world say with the truth. Its unexported methods run with World.mu held.
type Judge struct {
	*World
	// Counts has the statistics of the run by description. Read it after Finish.
	Counts map[string]int

	leniency  *leniency // nil unless lapses are only counted
	hasFailed bool      // only the first failure is reported, because the rest follow from it

	received  map[topic]*received
	incidents map[incidentKey]incident // those that would be open if a service were PagerDuty
	untold    map[topic]bool           // the paths that have joined an alarm which had just ended
	crashes   map[toldCrash]*server    // the last sender of each
	saysAlive map[route]bool           // by the last background sweep of each agent
	offlineAt map[route]time.Time      // when an agent last called a node offline
	awaited   map[route]*server        // the witness that an agent last named for a node that was not checked
	goodbyes  map[route]goodbye
	problems  map[shownProblem]time.Time // since when check_awa has shown each
	troubleAt map[*Service]time.Time     // when NOT_NOTIFIED was last active because of each
	isSending map[*Service]bool          // an attempt is under way, or has just failed
}

// Mistake is a kind of wrong verdict.
type Mistake string

// The mistakes.
const (
	DeadIsAlive        Mistake = "a dead node counts as alive"
	AliveIsDead        Mistake = "a node that an agent reaches is offline"
	ReachedIsMissed    Mistake = "a node that this agent reaches is unreachable"
	NeedlesslyUnjudged Mistake = "a node has no verdict, although an agent can probe it"
	EndlessMaintenance Mistake = "a node is back, and its maintenance goes on"
)

// Circumstance is something unusual that was true around a mistake.
type Circumstance string

// The circumstances.
const (
	Distance       Circumstance = "the sites are far apart"
	Haste          Circumstance = "a caller had little time"
	EarlierResult  Circumstance = "an earlier result stands in"
	CantTry        Circumstance = "the agent can't probe the node itself"
	RouteWithdrawn Circumstance = "there is no route to the node"
	PingLimit      Circumstance = "the node limits ping"
	NoNameServer   Circumstance = "the node's name can't be looked up"
	OnlyOthers     Circumstance = "the node doesn't answer this agent"
)

// Judge has everything judged from now on. Call it before Begin.
func (w *World) Judge() *Judge {
	w.tell("Judge")
	w.judge = &Judge{
		World: w, Counts: map[string]int{}, saysAlive: map[route]bool{}, awaited: map[route]*server{},
		received: map[topic]*received{}, incidents: map[incidentKey]incident{}, crashes: map[toldCrash]*server{},
		goodbyes: map[route]goodbye{}, troubleAt: map[*Service]time.Time{}, isSending: map[*Service]bool{},
		untold: map[topic]bool{}, offlineAt: map[route]time.Time{},
	}
	return w.judge
}

// observe calls f with w.mu held, if the world has a judge.
func (w *World) observe(f func(j *Judge)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.judge != nil {
		f(w.judge)
	}
}

func (j *Judge) fail(format string, args ...any) {
	if !j.hasFailed {
		j.hasFailed = true
		j.remarkLocked("WRONG: "+format, args...)
		j.t.Errorf("at %.1f s: %s", time.Since(j.began).Seconds(), fmt.Sprintf(format, args...))
	}
}

func (j *Judge) noteMistake(mistake Mistake, circumstances []Circumstance, what string) {
	note := j.fail
	switch mistake {
	case AliveIsDead, ReachedIsMissed:
		note = j.falseAlarm
	case NeedlesslyUnjudged:
		note = j.lapse
	}
	note("%s: %s; the circumstances are %q", mistake, what, circumstances)
}

func (j *Judge) everySecond() {
	j.followProblems()
	j.followChannels()
	for _, s := range j.services {
		j.checkProblemsSent(s)
		j.checkDeathsSent(s)
	}
	for path := range j.untold {
		j.overdue(path, "%s has no text about the path between %s and %s", path.service.Name, path.name, path.peer)
	}
	j.checkMaintenances()
}

// Finish checks that every alarm ends, and ends the judging. Call it when all faults are repaired.
func (w *World) Finish() {
	w.tell("Finish")
	repaired := time.Now()
	for isOver := false; !isOver; {
		for range time.Minute / time.Second {
			w.tick()
		}
		w.observe(func(j *Judge) { isOver = j.checkEnded(time.Since(repaired)) || j.hasFailed })
	}
	w.observe(func(j *Judge) {
		j.Counts["simulated minutes"] += int(time.Since(j.began).Minutes())
		w.judge = nil
	})
}

// checkEnded reports whether nothing is open, some time after the last fault. It fails the test if that takes too long.
func (j *Judge) checkEnded(since time.Duration) bool {
	const usual = longestRetry + gatheredWithin
	longer := map[awa.HealthCode]time.Duration{awa.PacketLoss: 2 * lossRemembered, awa.UnexpectedReboot: crashWarnsFor}
	isOpen := len(j.problems) > 0 && since < usual
	for key, t := range j.received {
		if t.last.Severity == awa.SeverityOK && t.peopleAlarmedBy == nil {
			continue
		}
		isOpen = true
		if since > usual+max(longer[key.code], t.stableTime()) {
			j.fail("an alarm has not ended for people on %s: the last event is %q", key.service.Name, EventsText(t.last))
		}
	}
	for _, s := range j.services {
		isTroubled := time.Since(j.troubleAt[s]) <= time.Second
		isOpen = isOpen || isTroubled || j.isSending[s]
		if isTroubled && since > usual {
			j.fail("NOT_NOTIFIED is still active for %s", s.Name)
		}
	}
	if !isOpen && since > usual {
		for key, open := range j.incidents {
			j.fail("the incident %q is still open on %s", open.Title, key.service.Name)
		}
	}
	return !isOpen && len(j.incidents) == 0
}
