package sim

import (
	"slices"
	"time"

	"are-we-alive/agent/notify"
	"are-we-alive/agent/notify/attempts"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// The reasons for which problems get no alarm.

// recordWithheld implements notify.Agent.RecordWithheld.
func (p *process) recordWithheld(ended []notify.Withheld) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.server.withheld = append(p.server.withheld, ended...)
}

// withheld returns the stored and the present problems without an alarm.
func (p *process) withheld() []notify.Withheld {
	present := p.dispatcher.Withheld()
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return slices.Concat(p.server.withheld, present)
}

// Withheld returns the problems without an alarm as notify log has them: about some nodes, or about all.
func (w *World) Withheld(nodes ...string) []attempts.Withheld {
	var answers []attempts.Answer
	for _, s := range w.agents() {
		if st := w.now().of(s); st.works() && s.hasProcess() {
			answers = append(answers, attempts.Answer{Agent: s.name, Withheld: st.process.withheld()})
		}
	}
	return attempts.MergeWithheld(answers, time.Time{}, nodes)
}

// DemandReasons makes it a failure if an agent with a channel has a problem for two sweeps, and notify log would have
// neither a message nor a reason for it.
func (j *Judge) DemandReasons() { j.demandsReasons = true }

// demandReasons checks that after a sweep.
func (p *process) demandReasons(st awa.ClusterStatus, findings []diagnosis.Finding) {
	isDemanded := false
	p.w.observe(func(j *Judge) { isDemanded = j.demandsReasons && len(p.server.channels) > 0 })
	if !isDemanded {
		return
	}
	before := p.sweepsWith
	p.sweepsWith = map[notify.Subject]int{}
	if len(findings) == 0 {
		return
	}
	watch := diagnosis.Watch{Now: time.Now(), Since: p.started, Interval: p.watcher.Interval()}
	for _, f := range diagnosis.NewSurvey(st, findings, watch).Alarms {
		key := f.Subject(st.ClusterName)
		subject := notify.Subject{Node: key.Name, Code: key.Code, Peer: key.Peer}
		if f.Redundant {
			continue
		}
		p.sweepsWith[subject] = before[subject] + 1
		if p.sweepsWith[subject] == 2 {
			p.demandReason(subject, f)
		}
	}
}

func (p *process) demandReason(subject notify.Subject, f diagnosis.Finding) {
	rows := p.withheld()
	i := slices.IndexFunc(rows, func(w notify.Withheld) bool { return w.Lasts && slices.Contains(w.Subjects, subject) })
	p.w.observe(func(j *Judge) {
		if i < 0 {
			j.fail("%s has neither a message nor a reason for %q", p.server.name, f.Line())
			return
		}
		for _, s := range p.server.channels {
			claimsMessage := slices.ContainsFunc(rows[i].Channels, func(h notify.Hold) bool {
				return h.Channel == s.Name && h.Reason == notify.Told
			})
			hasArrived := j.receivedOf(topic{s, subject.Node, subject.Code, subject.Peer}).by != nil
			if claimsMessage && !hasArrived && !rows[i].MayBeCutOff && s.behavior[p.server] == Accepts {
				j.fail("%s gives no reason for %q, but %s has no message about it", p.server.name, f.Line(), s.Name)
			}
		}
	})
}
