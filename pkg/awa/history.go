package awa

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// History names a line of changes. Two agents whose histories differ hold
// lists that may contradict each other and must not be mixed.
type History struct {
	Epoch uint64 // 1 at bootstrap, one more each time a list is founded again
	ID    string // random, hex; see Doubtful
}

// NewHistory makes the history that follows the given one; NewHistory of the
// zero History is the first of a cluster.
func NewHistory(after History) History {
	return History{Epoch: after.Epoch + 1, ID: NewUID()[:16]}
}

// String returns the form used on the wire and on disk, such as
// "1-5f3a0c21b7e94d10"; the zero History returns "".
func (h History) String() string {
	if h == (History{}) {
		return ""
	}
	return strconv.FormatUint(h.Epoch, 10) + "-" + h.ID
}

// ParseHistory reads what String wrote.
func ParseHistory(s string) (History, error) {
	if s == "" {
		return History{}, nil
	}
	epoch, id, ok := strings.Cut(s, "-")
	n, err := strconv.ParseUint(epoch, 10, 64)
	h := History{Epoch: n, ID: id}
	if !ok || err != nil || n == 0 || checkHistory(h) != nil {
		return History{}, fmt.Errorf("%q is not a history: it looks like 1-5f3a0c21b7e94d10", Clip(s))
	}
	return h, nil
}

// MarshalText implements encoding.TextMarshaler with String.
func (h History) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler with ParseHistory.
func (h *History) UnmarshalText(b []byte) error {
	var err error
	*h, err = ParseHistory(string(b))
	return err
}

// doubt is in the id of a doubtful history, before the time at which it began, in Unix seconds.
const doubt = "~"

// Doubtful returns the history as one that awa-agent recover begins while other servers are silent. They may run all the
// same: then it gives way, see GivesWay.
func (h History) Doubtful(began time.Time) History {
	h.ID += doubt + strconv.FormatInt(began.Unix(), 10)
	return h
}

// IsDoubtful reports whether the history was made by Doubtful.
func (h History) IsDoubtful() bool { return strings.Contains(h.ID, doubt) }

// clocksDiffer is how far the clocks of two servers may be apart.
const clocksDiffer = time.Minute

// GivesWay reports whether the history was begun without need: an agent of an earlier one has known a leader for so
// long, since before.
func (h History) GivesWay(led time.Duration, now time.Time) bool {
	_, at, doubtful := strings.Cut(h.ID, doubt)
	began, err := strconv.ParseInt(at, 10, 64)
	return doubtful && err == nil && now.Add(clocksDiffer-led).Before(time.Unix(began, 0))
}
