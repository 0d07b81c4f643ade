package events

import (
	"cmp"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// An event has the cause diagnosis.OwnLine only if no website answered at that moment. But websites are requested one after
// the other, so the first to fail can lack that cause, and the last to return still needs it. This file decides for each
// outage how long it may have been one of the agents' own line.

// sameLine is how far apart the requests to websites may show that one line has failed, or is back.
const sameLine = 2 * time.Minute

// silence is an outage in which a website got no connection.
type silence struct {
	*episode
	from, to moment
	// isBack is set if it has ended with answers that lasted, so that the line worked.
	isBack bool
}

// markOwnLine sets episode.ownLineUntil. Silences that began together share the doubt if one of them has that cause. They
// keep it until the first website has been back for a while, because a longer silence is the website's own outage.
func (r *Reader) markOwnLine() {
	all := r.silences()
	slices.SortFunc(all, func(a, b silence) int { return cmp.Compare(a.from, b.from) })
	first := 0
	for _, s := range all {
		for all[first].from < s.from-sameLine {
			first++
		}
		isInDoubt, until := false, never
		for _, other := range all[first:] {
			if other.from > s.from+sameLine || other.from >= s.to {
				break
			}
			if other.to <= s.from {
				continue
			}
			isInDoubt = isInDoubt || other.name == string(diagnosis.OwnLine)
			if other.isBack {
				until = min(until, other.to+sameLine)
			}
		}
		if isInDoubt {
			s.ownLineUntil = &until
		}
	}
}

// silences returns those of all websites, in no order. Of a removed node, only the cause can show that it was a website.
func (r *Reader) silences() (all []silence) {
	isWebsite := map[uint64]bool{}
	for i := range r.current {
		isWebsite[r.current[i].Node.ID] = r.current[i].Node.Kind() == awa.KindHTTP
	}
	for id, t := range r.tracks {
		for i, s := range t.states {
			if s.value.kind != Down {
				continue
			}
			cause := diagnosis.Cause(s.value.episode.name)
			gotNoConnection := cause == diagnosis.NoAnswer || cause == diagnosis.NoNetwork
			if cause == diagnosis.OwnLine || (gotNoConnection && isWebsite[id]) {
				all = append(all, silenceOf(s, t.states[i+1:]))
			}
		}
	}
	return all
}

// silenceOf returns the silence that a step begins, given the steps after it.
func silenceOf(down step[state], later steps[state]) silence {
	s := silence{episode: down.value.episode, from: down.at, to: never}
	if len(later) > 0 {
		s.to = later[0].at
		s.isBack = later[0].value.kind == Online && (len(later) == 1 || later[1].at-s.to > sameLine)
	}
	return s
}

// ownLineUntil returns until when the piece's downtime may be that of the agents' own line, or -never.
func (p *piece) ownLineUntil() moment {
	if p.kind != Down || p.state.episode.ownLineUntil == nil {
		return -never
	}
	return *p.state.episode.ownLineUntil
}
