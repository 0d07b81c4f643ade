//go:build system

package packages

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// How long news may take. The guides promise an alarm within 90 s.
const (
	chatMost = 90 * time.Second
	mailMost = 5 * time.Minute // Icinga's seven attempts for a service
	oneCheck = 5 * time.Second // the time between two background checks
)

// site is a group of servers and devices, with the people who hear from it. It plays its life step by step, and after
// each step compares what these people got with what is true.
type site struct {
	t        *testing.T
	name     string
	began    time.Time
	tree     string // the system of a new server
	resolver string // each server's resolv.conf

	hub         *server
	agents      []*server
	nameServers []*server
	addresses   map[string]string // of all servers and devices, by short name

	step         string
	got          inbox
	dueMails     []string          // the mails that may still arrive
	allowedMails []string          // the mails that come or not, depending on when Icinga checks
	mailTexts    map[string]string // the check's output in each mail
	downInNagios map[string]bool
	linesRead    map[string]int // by file
}

// truth is what people must get from a step. Nothing else may arrive.
type truth struct {
	askOn    []*server // the servers that run check_awa
	offline  []string  // the nodes that make it CRITICAL
	warnings []string  // the nodes that make it at least WARNING

	chat, mails, script []string // news, in any order

	mailsLater bool          // the story goes on before all mails have arrived
	lasts      time.Duration // the step takes at least this long, so that wrong news has time to arrive
	anyNews    []string      // nodes for which several outcomes are right
	queries    float64       // the limit for all agents together, per second; default: 10 for each
}

func newSite(t *testing.T, name, resolver string) *site {
	s := &site{
		t: t, name: name, resolver: resolver, tree: treeWith(t, "site", sitePackages...), began: time.Now(),
		addresses: map[string]string{}, mailTexts: map[string]string{}, downInNagios: map[string]bool{},
		linesRead: map[string]int{},
	}
	s.bootHub()
	return s
}

// log adds to the transcript.
func (s *site) log(format string, args ...any) {
	text := strings.TrimSpace(tokens.ReplaceAllString(fmt.Sprintf(format, args...), "TOKEN"))
	clock := time.Time{}.Add(time.Since(s.began)).Format("04:05")
	fmt.Fprintf(s.t.Output(), "%s %s %s\n", s.name, clock, strings.ReplaceAll(text, "\n", "\n    "))
}

var tokens = regexp.MustCompile(`awa1[a-z2-7]{40,}`)

// play runs one step, waits for its news, and judges everything that people get.
func (s *site) play(step string, act func(), want truth) {
	s.step = step
	s.got = inbox{}
	s.dueMails = append(s.dueMails, want.mails...)
	s.log("======== %s", step)
	began := time.Now()
	act()
	s.awaitNews(want)
	s.pass(max(oneCheck, want.lasts-time.Since(began)))
	s.awaitEnds(want)

	s.judge("chat", compare(want.chat, s.got.chat, want.anyNews))
	s.judge("script", compare(want.script, s.got.script, want.anyNews))
	s.judge("mails", s.compareMails(want))
	s.judge("check", s.compareChecks(want))
	s.judge("queries", s.compareQueries(want, time.Since(began)))
}

// awaitNews waits until the step's news has arrived, or is too late.
func (s *site) awaitNews(want truth) {
	s.await(chatMost, func() bool {
		return len(without(want.chat, s.got.chat...))+len(without(want.script, s.got.script...)) == 0
	})
	s.await(mailMost, func() bool { return want.mailsLater || len(without(s.dueMails, s.got.mails...)) == 0 })
}

// awaitEnds waits for the end of each false alarm about a running node, which would otherwise spoil the next step.
func (s *site) awaitEnds(want truth) {
	if len(want.offline) > 0 {
		return
	}
	s.await(chatMost, func() bool {
		return !slices.ContainsFunc(without(s.got.chat, want.chat...), func(news string) bool {
			node, isAlarm := strings.CutSuffix(news, " alarm")
			return isAlarm && !slices.Contains(want.anyNews, node) && !slices.Contains(s.got.chat, node+" ok")
		})
	})
}

// await collects news until a condition is true, or the time is up. A busy machine gets more time.
func (s *site) await(most time.Duration, done func() bool) {
	for began := time.Now(); ; {
		s.pass(time.Second / 2)
		took := time.Since(began)
		if done() || took > most && took > testaid.Stretch(most) {
			return
		}
	}
}

// pass lets time pass, and collects news. No condition can show that a site stays quiet.
func (s *site) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); s.collect() {
		<-time.After(min(time.Until(end), time.Second))
	}
}

// compare returns an error unless the wanted news has arrived, and no other except about the nodes in anyNews.
func compare(want, got, anyNews []string) error {
	missing := without(want, got...)
	extra := slices.DeleteFunc(without(got, want...), func(news string) bool {
		node, _, _ := strings.Cut(news, " ")
		return slices.Contains(anyNews, node)
	})
	if len(missing)+len(extra) > 0 {
		return fmt.Errorf("missing: %q, too much: %q", missing, extra)
	}
	return nil
}

// compareMails is like compare, but leaves missing mails to a later step if the story doesn't wait for them.
func (s *site) compareMails(want truth) error {
	due := s.dueMails
	s.dueMails = nil
	if want.mailsLater {
		s.dueMails = without(due, s.got.mails...)
	}
	return compare(without(due, s.dueMails...), s.got.mails, nil)
}

// compareChecks judges check_awa on the given servers. An agent may need a background check to learn what others know.
func (s *site) compareChecks(want truth) (err error) {
	s.await(oneCheck, func() bool {
		err = nil
		for _, m := range want.askOn {
			err = errors.Join(err, m.compareCheck("check_awa", want))
		}
		return err == nil
	})
	return err
}

// compareCheck runs a check, and judges its exit code and the nodes in its first line.
func (m *server) compareCheck(command string, want truth) error {
	r := m.run("sh", "-c", command)
	line, _, _ := strings.Cut(r.all(), "\n")
	line, _, _ = strings.Cut(line, " | ")
	m.site.log("%s# %s\n%s [exit code %d]", m.name, command, line, r.code)
	code := 0
	if len(want.offline) > 0 {
		code = 2
	} else if len(want.warnings) > 0 {
		code = 1
	}
	named := m.site.nodesIn(witnesses.ReplaceAllString(line, ""))
	if len(want.offline) == 0 && len(without(named, want.anyNews...)) < len(named) { // any state is right
		code = r.code
	}
	if r.code != code {
		return fmt.Errorf("on %s, the exit code is %d, want %d", m.name, r.code, code)
	}
	return compare(want.offline, named, slices.Concat(want.warnings, want.anyNews))
}

// witnesses matches names that are not accused: agents that confirm or doubt an outage, the healthy node of --node, and
// a node with a silenced problem.
var witnesses = regexp.MustCompile(`(reported by|confirmed by|though) [^.(]*|^AWA OK - \w+ online|silenced on \w+`)

func (s *site) compareQueries(want truth, took time.Duration) error {
	count := s.countQueries()
	s.log("the name servers got %d queries in %.0f s", count, took.Seconds())
	limit := want.queries
	if limit == 0 {
		limit = 10 * float64(len(s.agents))
	}
	if rate := float64(count) / took.Seconds(); rate > limit {
		return fmt.Errorf("%.1f a second, want at most %.0f", rate, limit)
	}
	return nil
}

// judge fails the test if an observation of the current step is wrong, and lets the story continue.
func (s *site) judge(what string, wrong error) {
	if wrong != nil {
		s.t.Errorf("WRONG in %q, %s: %v", s.step, what, wrong)
	}
}
