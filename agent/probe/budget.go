package probe

import (
	"slices"
	"time"
)

// The limits on ICMP echo requests. They suit two widespread firewall rules: one request a second for a server, and a
// hundred a second for a network.
const (
	// A host gets perWindow requests from its watchers in any window. The rest of one a second is left to the spares.
	window    = 30 * time.Second
	perWindow = 27
	// rest is the time in which an agent begins one round of requests to a host, or two if a caller waits.
	rest = 8 * time.Second

	// The watchers together send sharedRate requests a second. Each sends faster if its list would take longer than
	// usualPass, but faster than maxRate only if it would take longer than longestPass.
	sharedRate  = 90
	maxRate     = 100
	usualPass   = 10 * time.Second
	longestPass = time.Minute
)

// Watchers is how many agents probe a node all the time. Three agents behind one address stay below the limit of ufw,
// and leave room for two logins.
const Watchers = 3

// gap returns the least time between two requests of an agent that pings so many hosts. senders is as in Call.
func gap(hosts, senders int) time.Duration {
	n := time.Duration(max(hosts, 1))
	shared := time.Duration(min(senders, Watchers)) * time.Second / sharedRate
	return min(max(min(shared, usualPass/n), time.Second/maxRate), longestPass/n)
}

// AnswerLasts returns how long an answer to ping makes a node online in a check, on an agent that pings so many hosts.
// It is 30 s, unless the agent needs over 15 s to ping them all.
func AnswerLasts(hosts int) time.Duration {
	pass := time.Duration(hosts) * gap(hosts, 1)
	return max(window, pass+window/2)
}

// budget limits the requests of one agent to one host. A round is a request and its repeats.
type budget struct {
	senders int          // how many agents share perWindow
	sent    []time.Time  // the requests of the last window, the newest last
	rounds  [2]time.Time // when the last two rounds were planned, the newest last
}

// allowance returns how many requests this agent may send in a window.
func (b *budget) allowance() int { return max(1, perWindow/b.senders) }

// spacing returns the time between requests that use up the allowance evenly.
func (b *budget) spacing() time.Duration { return window / time.Duration(b.allowance()) }

// roundSize returns how many unanswered requests make a host silent.
func (b *budget) roundSize() int {
	const roundsPerWindow, most = 3, 4
	return min(max(1, b.allowance()/roundsPerWindow), most)
}

// freeAt returns from when n more requests fit into the allowance.
func (b *budget) freeAt(n int) time.Time {
	if excess := len(b.sent) + n - b.allowance(); excess > 0 {
		return b.sent[excess-1].Add(window)
	}
	return time.Time{}
}

// allowsRound reports whether a round may be planned. It must fit with all its repeats.
func (b *budget) allowsRound(now time.Time, isLive bool) bool {
	earlier := b.rounds[1]
	if isLive {
		earlier = b.rounds[0]
	}
	return now.Sub(earlier) >= rest && now.After(b.freeAt(b.roundSize()))
}

// allowsSpaced reports whether a single request may follow the last one.
func (b *budget) allowsSpaced(now time.Time) bool {
	return now.Sub(b.rounds[1]) >= b.spacing() && now.After(b.freeAt(1))
}

func (b *budget) addRound(now time.Time) { b.rounds = [2]time.Time{b.rounds[1], now} }

func (b *budget) addRequest(now time.Time) {
	b.sent = append(slices.DeleteFunc(b.sent, func(at time.Time) bool { return now.Sub(at) > window }), now)
}
