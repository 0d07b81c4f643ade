package loss

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

const agentsPerSite = 6

var siteNames = []string{"ams", "fra", "nyc"}

func siteOfAgent(i int) string { return siteNames[i/agentsPerSite] }

// newSites returns agents on some sites that have run for ten minutes.
func newSites(sites int) *site {
	s := newSite(sites * agentsPerSite)
	s.labels = map[int]map[string]string{}
	for i := range s.meters {
		s.labels[i] = map[string]string{awa.SiteLabel: siteOfAgent(i)}
	}
	s.run(10)
	return s
}

// drop makes the chosen paths between agents lose a share of their samples at random.
func (s *site) drop(seed uint64, share float64, isChosen func(from, to int) bool) {
	random := rand.New(rand.NewPCG(seed, 0))
	s.dropsAtRandom = func(from, to int) bool { return to != printer && isChosen(from, to) && random.Float64() < share }
}

// blames returns the lines and links that the first agent would show, and whether it would show any lossy path.
func (s *site) blames() (named string, hasPaths bool) {
	var all []string
	for i, m := range s.meters {
		own, _ := m.Own()
		loss := s.meters[0].WithLines(own, new(s.agentNode(i)))
		if loss == nil {
			continue
		}
		if loss.Link != nil {
			all = append(all, s.agentNode(i).Name)
		}
		for _, other := range loss.Sites {
			all = append(all, min(siteOfAgent(i), other.Site)+"-"+max(siteOfAgent(i), other.Site))
		}
		hasPaths = hasPaths || len(loss.Paths) > 0
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " "), hasPaths
}

func goes(site, other string) func(from, to int) bool {
	return func(from, to int) bool { return siteOfAgent(from) == site && siteOfAgent(to) == other }
}

func crosses(site, other string) func(from, to int) bool {
	return func(from, to int) bool { return goes(site, other)(from, to) || goes(other, site)(from, to) }
}

func TestSimulation_lossyLineIsFoundAndEnds(t *testing.T) {
	testaid.Slow(t)
	for name, c := range map[string]struct {
		sites   int
		isLossy func(from, to int) bool
	}{
		"both directions":    {2, crosses("ams", "fra")},
		"one direction":      {2, goes("fra", "ams")},
		"one line of three":  {3, crosses("ams", "fra")},
		"one way of a third": {3, goes("ams", "fra")},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range testaid.SeedRange(t, testaid.Seeds(t, 2)) {
				synctest.Test(t, func(t *testing.T) {
					s := newSites(c.sites)
					s.drop(seed, 0.1, c.isLossy)
					s.run(2)
					for minute := 3; minute <= 15; minute++ {
						s.run(1)
						if named, _ := s.blames(); named != "ams-fra" {
							t.Fatalf("seed %d: after %d min, %q is blamed", seed, minute, named)
						}
					}
					s.dropsAtRandom = nil
					s.run(11)
					if named, hasPaths := s.blames(); named != "" || hasPaths {
						t.Errorf("seed %d: after the repair, %q is blamed, and paths are: %v", seed, named, hasPaths)
					}
				})
			}
		})
	}
}

func TestSimulation_slightLossOnALineRaisesNothingInADay(t *testing.T) {
	testaid.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		s := newSites(2)
		s.drop(1, 0.005, crosses("ams", "fra"))
		for minute := range 24 * 60 {
			s.run(1)
			if named, hasPaths := s.blames(); named != "" || hasPaths {
				t.Fatalf("after %d min, %q is blamed, and paths are: %v", minute, named, hasPaths)
			}
		}
	})
}

func TestSimulation_otherLossIsNoLine(t *testing.T) {
	testaid.Slow(t)
	for name, isLossy := range map[string]func(from, to int) bool{
		"a server's link": func(from, to int) bool { return from == 7 || to == 7 },
		"a single path":   func(from, to int) bool { return from == 1 && to == 7 },
		"a site's switch": func(from, to int) bool { return siteOfAgent(from) == "fra" || siteOfAgent(to) == "fra" },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range testaid.SeedRange(t, testaid.Seeds(t, 2)) {
				synctest.Test(t, func(t *testing.T) {
					s := newSites(2)
					s.drop(seed, 0.2, isLossy)
					for minute := range 12 {
						s.run(1)
						if named, _ := s.blames(); strings.Contains(named, "-") {
							t.Fatalf("seed %d: after %d min, %q is blamed", seed, minute+1, named)
						}
					}
					if named, hasPaths := s.blames(); named == "" && !hasPaths {
						t.Errorf("seed %d: nothing is blamed", seed)
					}
				})
			}
		})
	}
}
