package watch_test

import (
	"context"
	"testing"
	"time"

	"are-we-alive/agent/probe"
	"are-we-alive/pkg/awa"
)

// watchWebsite makes the scene's agent n1, and adds a website for which its requests have a result.
func (s *scene) watchWebsite(web *awa.WebResult, age time.Duration) (id uint64) {
	s.self = selfOf(s.list[0])
	website := awa.Node{ID: uint64(len(s.list) + 1), Name: "shop", Host: "shop.test", Port: 80}.WithTCP([]awa.Port{80})
	s.list = append(s.list, website.WithWebsite(&awa.Website{URL: "http://shop.test"}))
	s.cfg.Agentless = probe.Table{awa.KindHTTP: func(_ context.Context, _ probe.Call, done func(probe.Result)) {
		go done(probe.Result{Web: web, Age: age})
	}}
	return website.ID
}

func (s *scene) lastWebsite() *awa.WebResult {
	all := s.runFor(11 * time.Second).Nodes
	return all[len(all)-1].Web
}

func TestWebsite_timeoutsCountUnlessAWatcherThatReachesTheAddressIsSpared(t *testing.T) {
	for name, c := range map[string]struct{ abstains, isSpread, want bool }{
		"the other has reached it":    {},
		"the other has no IPv6":       {abstains: true, want: true},
		"the name's addresses change": {abstains: true, isSpread: true},
	} {
		runCase(t, name, 2, func(s *scene) {
			bad := awa.BadAnswers{Percent: 50, Peer: "2001:db8::1", Mixed: true, MayBePath: true, IsSpread: c.isSpread}
			id := s.watchWebsite(&awa.WebResult{Bad: &bad}, 0)
			if c.abstains {
				s.editAnswer(s.list[1], func(self *awa.Self) { self.Abstains = []uint64{id} })
			}
			s.want("a warning", s.lastWebsite().Bad != nil, c.want)
		})
	}
}

func TestWebsite_watcherAbstainsForAnAddressThatItHasNeverReached(t *testing.T) {
	for peer, want := range map[string]bool{"192.0.2.1": false, "2001:db8::1": true} {
		runCase(t, peer, 2, func(s *scene) {
			id := s.watchWebsite(&awa.WebResult{Reached: []string{"192.0.2.1"}}, 0)
			s.editAnswer(s.list[1], func(self *awa.Self) {
				self.BadAnswers = map[uint64]awa.BadAnswers{id: {Percent: 50, Peer: peer, MayBePath: true}}
			})
			s.want("a warning", s.lastWebsite().Bad != nil, false)
			s.want("it abstains", len(s.w.Rumors().Websites.Abstains) > 0, want)
		})
	}
}

func TestWebsite_isRateLimitedOnlyIfItIsForAllWatchers(t *testing.T) {
	for name, isOtherLimited := range map[string]bool{"the other gets 429": true, "the other gets 502": false} {
		runCase(t, name, 2, func(s *scene) {
			id := s.watchWebsite(&awa.WebResult{Bad: &awa.BadAnswers{Percent: 90, Mixed: true, IsLimited: true}}, 0)
			s.editAnswer(s.list[1], func(self *awa.Self) {
				self.BadAnswers = map[uint64]awa.BadAnswers{id: {Percent: 10, IsLimited: isOtherLimited}}
			})
			s.want("a rate limit", s.lastWebsite().Bad.IsLimited, isOtherLimited)
		})
	}
}

func TestWebsite_newestCertificateDecides(t *testing.T) {
	for renewedAgo, isDue := range map[int64]bool{10: false, 50: true} {
		runCase(t, renewedAgo, 2, func(s *scene) {
			id := s.watchWebsite(&awa.WebResult{CertDue: 1}, 30*time.Second)
			s.editAnswer(s.list[1], func(self *awa.Self) {
				self.Time = 1000
				self.Renewed = map[uint64]int64{id: self.Time - renewedAgo}
			})
			s.want("the certificate is due", s.lastWebsite().IsCertDue(time.Now()), isDue)
		})
	}
}

func TestServerWith_namesTheOnlyOwnerOfAnAddress(t *testing.T) {
	withCluster(t, 3, func(s *scene) {
		const service, shared = "192.0.2.1", "192.0.2.2"
		has := func(n awa.Node, addrs ...string) { s.editAnswer(n, func(self *awa.Self) { self.Addresses = addrs }) }
		has(s.list[0], service)
		has(s.list[1], shared)
		has(s.list[2], shared)
		s.sweep()
		s.want("the owner of a shared address", s.w.ServerWith([]string{shared}), "")
		s.want("n1 is away", s.w.IsAway("n1"), false)
		s.setReplies(s.list[0], refuses)
		s.sweep()
		s.want("the owner that is away", s.w.ServerWith([]string{service}), "n1")
		s.want("n1 is away", s.w.IsAway("n1"), true)
		has(s.list[1], service)
		s.sweep()
		s.want("the owner after a move", s.w.ServerWith([]string{service}), "n2")
	})
}
