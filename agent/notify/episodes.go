package notify

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// A lossy line or switch gets its paths blamed one by one, in an order of chance, and they recover likewise. For people
// they are one episode: an alarm about its first paths, and a recovery when its last path has recovered. The paths of a
// broken line join its alarm too, but each end is told in its own time. A script gets each path by itself.

// joinsEpisodeWithin is how long after the latest path of an episode an unrelated lossy path still joins it. It scales
// with the sweep interval.
const joinsEpisodeWithin = 30 * time.Minute

// episodes has the episodes with an open alarm.
type episodes map[episodeID]*episode

type episodeID struct {
	code       awa.HealthCode
	returnedAt int64 // in Unix milliseconds
}

type episode struct {
	ends     map[string]bool          // the names of the ends of its paths
	lines    map[diagnosis.Sites]bool // those that people were told of
	latestAt time.Time                // when its latest path was found
	isTold   bool                     // people have an open alarm about one of its paths
	lasts    bool                     // one of its paths has the problem, or has only just recovered
}

// isInEpisode reports whether a subject is a path, and the channel is for people.
func (s situation) isInEpisode(key subject) bool { return key.Peer != "" && !s.options.isScript }

func (s situation) openEpisodes() episodes {
	all := episodes{}
	for key, r := range s.ledger.sent {
		if !s.isInEpisode(key) || !r.isAlarm() {
			continue
		}
		e := all.of(r)
		if e == nil {
			e = &episode{ends: map[string]bool{}, lines: map[diagnosis.Sites]bool{}}
			all[episodeID{r.Code, r.Episode}] = e
		}
		e.ends[key.Name] = true
		e.ends[key.Peer] = true
		e.latestAt = diagnosis.Later(e.latestAt, r.At)
		o := s.view.subjects[key]
		hasJustEnded := o.state == fine && o.stateStreak.lasted(s.view) < s.view.confirmTime()
		e.lasts = e.lasts || o.state.isProblem() || hasJustEnded
		if !r.Redundant {
			e.isTold = true
			e.lines[r.Sites] = true
		}
	}
	return all
}

// of returns the episode of an open alarm about a path.
func (all episodes) of(alarm sentEvent) *episode { return all[episodeID{alarm.Code, alarm.Episode}] }

// episodeOf returns when the episode of a path was opened. isTold is set if people have an alarm about other paths of
// that episode, and need none about this path.
func (s situation) episodeOf(c change) (returnedAt int64, isTold bool) {
	if sent := s.ledger.sent[c.subject]; sent.isAlarm() {
		return sent.Episode, sent.Redundant && s.episodes.of(sent).isTold
	}
	returnedAt = s.now.UnixMilli()
	for id, e := range s.episodes {
		isOldest := !isTold || id.returnedAt < returnedAt
		if id.code == c.Code && e.isTold && isOldest && s.joinsEpisode(c, e) {
			returnedAt = id.returnedAt
			isTold = true
		}
	}
	return returnedAt, isTold
}

// joinsEpisode reports whether a path probably has the same cause as an episode. A line that has a name is news, unless
// the episode's alarm has named it.
func (s situation) joinsEpisode(c change, e *episode) bool {
	if c.finding.Sites != (diagnosis.Sites{}) {
		return e.lines[c.finding.Sites]
	}
	isSoonAfter := s.now.Sub(e.latestAt) < s.view.scaledToSweepInterval(joinsEpisodeWithin)
	return c.Code == awa.PacketLoss && (isSoonAfter || e.ends[c.Name] || e.ends[c.Peer])
}

// awaitsEndOfEpisode reports whether a lossy path has recovered while other paths of its episode still lose packets.
func (s situation) awaitsEndOfEpisode(c change) bool {
	sent := s.ledger.sent[c.subject]
	return c.Code == awa.PacketLoss && s.isInEpisode(c.subject) && sent.isAlarm() && s.episodes.of(sent).lasts
}
