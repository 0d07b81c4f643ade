package watch

import (
	"slices"
	"time"

	"are-we-alive/agent/watch/verdict"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// The watchers of a website take turns, and each has its own line and name servers. So that all agents say the same at
// the same time, watchers tell in their ping answers what they see, and a website's status has the sum of that.
// The caller of each function here holds m.mu, unless its comment says otherwise.

// disputedFor is how long a watcher says that its requests have just begun to fail.
const disputedFor = 30 * time.Second

// concludeWebsite records what this agent has seen of a website, and replaces one agent's view in its status with that
// of all watchers.
func (s *sweep) concludeWebsite(t *task, st *awa.NodeStatus) {
	s.noteBadAnswers(t)
	s.noteRenewal(t)
	if t.isProbedHere && t.Own.IsCertain() && t.Own.Web != nil {
		t.node.Warning.LookupFails = t.Own.Web.LookupFails
		t.node.isNameFound = !t.Own.Web.LookupFails && !t.Own.Web.SkipsNameServers
	}
	isFromContact := s.list.isOutboundOnly && !t.isProbedHere
	if st.Web == nil || isFromContact {
		return
	}
	web := *st.Web
	web.Bad = s.badAnswersOfAll(t)
	web.LookupFails = s.noWatcherFinds(t, web.LookupFails)
	web.Confirmed = web.Confirmed || (st.Verdict == awa.Offline && t.isConfirmedByAny())
	if s.isRenewedSince(t, st) {
		web.CertDue = 0
	}
	st.Web = &web
	if !t.isProbedHere { // this agent may have to stand in for a watcher
		t.node.Warning.LookupFails = web.LookupFails
		t.node.isNameFound = false
	}
}

// firstHandResults returns the results for a website that no ping answer passes on: this agent's own, or those in the
// check-ins of a branch.
func (s *sweep) firstHandResults(t *task) (results []*verdict.Evidence) {
	switch {
	case t.isProbedHere:
		results = []*verdict.Evidence{t.Own}
	case t.branchAgents != nil:
		results = slices.Clone(t.Opinions)
	}
	return slices.DeleteFunc(results, func(e *verdict.Evidence) bool { return !e.IsCertain() || e.Web == nil })
}

// otherWatchersAnswers returns the last ping answers of a website's other watchers.
func (s *sweep) otherWatchersAnswers(t *task) (all []*awa.Self) {
	if t.kind != awa.KindHTTP || t.branchAgents != nil {
		return nil
	}
	for _, agent := range s.rosterOf(t).watchers {
		if self, _ := s.lastAnswerOf(agent); self != nil && agent != s.ownEntry {
			all = append(all, self)
		}
	}
	return all
}

// disputes reports whether this agent's requests to a website have just begun to fail, so that the other watchers should
// try at once. At a rate limit, they would only use up the allowance and lose their turns.
func (s *sweep) disputes(t *task) bool {
	return t.Own != nil && t.Own.Web != nil && !t.Own.Web.IsLimited && s.began.Sub(t.Own.FailingSince()) < disputedFor
}

// isDisputed reports whether the requests of another watcher of a website have just begun to fail.
func (s *sweep) isDisputed(t *task) bool {
	return slices.ContainsFunc(s.otherWatchersAnswers(t), func(self *awa.Self) bool {
		return slices.Contains(self.Disputed, t.entry.ID)
	})
}

// isConfirmedByAny reports whether any watcher has confirmed a website's failure. One that only seconds the first would
// otherwise hold each website's alarm for a time of its own, and one fault would be several messages.
func (t *task) isConfirmedByAny() bool {
	return isConfirmedFailure(t.Own) || slices.ContainsFunc(t.Opinions, isConfirmedFailure)
}

// noWatcherFinds reports whether the lookups of a website's name fail for all of its watchers that ask a name server.
// Without news from any of them, it returns fallback.
func (s *sweep) noWatcherFinds(t *task, fallback bool) bool {
	var fails []bool
	switch {
	case s.abstainsFromLookup(t):
	case t.isProbedHere:
		fails = append(fails, t.node.Warning.LookupFails)
	default:
		for _, e := range s.firstHandResults(t) {
			fails = append(fails, e.Web.LookupFails)
		}
	}
	for _, self := range s.otherWatchersAnswers(t) {
		hasSwept := self.NotOnline() != nil
		if hasSwept && !slices.Contains(self.NotLookedUp, t.entry.ID) {
			fails = append(fails, slices.Contains(self.NotFound, t.entry.ID))
		}
	}
	if len(fails) == 0 {
		return fallback
	}
	return !slices.Contains(fails, false)
}

// abstainsFromLookup reports whether this agent has a name in /etc/hosts that another watcher can't look up. The entry says
// nothing about what visitors find. But a watcher that also fails for a name that this agent finds has a broken resolver.
func (s *sweep) abstainsFromLookup(t *task) bool {
	if !t.isProbedHere || t.Own == nil || t.Own.Web == nil || !t.Own.Web.SkipsNameServers {
		return false
	}
	isFoundHere := func(id uint64) bool { return s.m.nodes[id] != nil && s.m.nodes[id].isNameFound }
	return slices.ContainsFunc(s.otherWatchersAnswers(t), func(self *awa.Self) bool {
		return slices.Contains(self.NotFound, t.entry.ID) && !slices.ContainsFunc(self.NotFound, isFoundHere)
	})
}

// websiteNews returns what this agent's ping answers tell about its websites. It takes m.mu.
func (s *sweep) websiteNews() awa.WebsiteNews {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	news := awa.WebsiteNews{BadAnswers: map[uint64]awa.BadAnswers{}, Renewed: map[uint64]int64{}}
	for t := range s.eachTask {
		if t.kind != awa.KindHTTP || t.branchAgents != nil {
			continue
		}
		addIf := func(ids *[]uint64, applies bool) {
			if applies && len(*ids) < awa.MaxWebsiteNews {
				*ids = append(*ids, t.entry.ID)
			}
		}
		addIf(&news.Disputed, s.disputes(t))
		addIf(&news.Abstains, s.abstains(t))
		addIf(&news.NotFound, t.node.Warning.LookupFails)
		addIf(&news.NotLookedUp, s.abstainsFromLookup(t))
		if own := t.node.badAnswers; own != nil && len(news.BadAnswers) < awa.MaxWebsiteNews {
			bad := *own
			bad.Error = words.Shorten(bad.Error, maxDeviceError)
			bad.Mixed = false // all are, so it needn't be sent
			news.BadAnswers[t.entry.ID] = bad
		}
		if s.m.cfg.Clock().Sub(t.node.renewedAt) < renewalToldFor && len(news.Renewed) < awa.MaxWebsiteNews {
			news.Renewed[t.entry.ID] = t.node.renewedAt.Unix()
		}
	}
	return news
}
