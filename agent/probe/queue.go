package probe

import "time"

// queue has the hosts that wait for their turn to get a request. pinger.mu guards it.
type queue struct {
	urgent, others []turn
	nextAt         time.Time // when the next request may leave
	isRunning      bool      // a timer will take the next turn
}

// turn is one request of a round.
type turn struct {
	*host
	r *round
}

// add adds a turn, and returns how many are ahead of it.
func (q *queue) add(t turn, isUrgent bool) (ahead int) {
	if isUrgent {
		q.urgent = append(q.urgent, t)
		return len(q.urgent) - 1
	}
	q.others = append(q.others, t)
	return len(q.urgent) + len(q.others) - 1
}

// take removes the next turn whose round is not over. ok is false if there is none.
func (q *queue) take() (t turn, ok bool) {
	for _, turns := range []*[]turn{&q.urgent, &q.others} {
		for len(*turns) > 0 {
			t = (*turns)[0]
			*turns = (*turns)[1:]
			if t.round == t.r {
				return t, true
			}
		}
	}
	return turn{}, false
}

// addGap records that a request has left. It makes up for a timer that was a little late, but not for a pause.
func (q *queue) addGap(now time.Time, gap time.Duration) {
	if now.Sub(q.nextAt) > gap/2 {
		q.nextAt = now
	}
	q.nextAt = q.nextAt.Add(gap)
}
