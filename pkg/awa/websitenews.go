package awa

import "cmp"

// MaxWebsiteNews limits each part of WebsiteNews, so that it stays within the size of a ping answer.
const MaxWebsiteNews = 250

// WebsiteNews is what a watcher tells the other agents about its websites, by their ids. It must not be modified.
type WebsiteNews struct {
	// BadAnswers has those that the watcher gets from websites which also give good ones.
	BadAnswers map[uint64]BadAnswers `json:"bad_answers,omitempty"`
	// Disputed are the websites whose requests have just begun to fail.
	Disputed []uint64 `json:"disputed,omitempty"`
	// Abstains are the websites whose timeouts for another watcher are at an address that this one has never reached.
	Abstains []uint64 `json:"abstains,omitempty"`
	// NotFound are the websites whose names the watcher can't look up.
	NotFound []uint64 `json:"not_found,omitempty"`
	// NotLookedUp are those of another watcher's NotFound for which this one asks no name server.
	NotLookedUp []uint64 `json:"not_looked_up,omitempty"`
	// Renewed has the Unix times at which the watcher has just got a good certificate in place of one that was due.
	Renewed map[uint64]int64 `json:"renewed,omitempty"`
}

func (n WebsiteNews) check() error {
	for _, bad := range n.BadAnswers {
		if err := bad.check(); err != nil {
			return err
		}
	}
	return cmp.Or(checkRange("the size of bad_answers", len(n.BadAnswers), MaxWebsiteNews),
		checkRange("the size of renewed", len(n.Renewed), MaxWebsiteNews))
}
