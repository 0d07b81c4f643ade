package watch_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/watch"
)

// More agents with health codes than one can ping are not well by turns, and none is ill for longer than it is.
func TestWatcher_Run_share_ailing_many(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSharing(800)
		ill := s.outside()[:150]
		for i, n := range s.list {
			self := s.selfs[n.Addr()]
			for _, o := range ill {
				if s.shares[i].Has(o.ID) {
					self.Ailing = append(self.Ailing, o.ID)
				}
				if o.ID == n.ID {
					self.Health = []awa.HealthCode{awa.DiskFull}
					self.Checks = []awa.CheckResult{{Name: "disk", State: awa.CheckCritical}}
				}
			}
			s.answerAs(n, self)
		}
		began, known, least := time.Now(), 0, len(ill)
		w := newWatcher(s.network, s.list, with(&prober{}), func(c *watch.Config) {
			c.Swept = func(l watch.Result) {
				known = 0
				for _, st := range l.Nodes {
					if len(st.Checks) > 0 && (len(st.Ails) > 0 || st.Self != nil && len(st.Self.Health) > 0) {
						known++
					}
				}
				if since := time.Since(began); since > time.Minute && since < 5*time.Minute {
					least = min(least, known)
				}
			}
		})
		ctx, cancel := context.WithCancel(t.Context())
		go w.Run(ctx)
		pass(5 * time.Minute)
		for _, n := range s.list {
			s.says(n) // it is well
		}
		pass(time.Minute)
		cancel()
		synctest.Wait()
		if least < len(ill) {
			t.Errorf("in some sweep it knew of %d of %d", least, len(ill))
		}
		if known != 0 {
			t.Errorf("a minute after all were well %d were not", known)
		}
	})
}
