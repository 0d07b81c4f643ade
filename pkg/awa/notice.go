package awa

import (
	"cmp"
	"errors"
	"fmt"
)

// Notice is a notification that an agent can't send and asks another agent to send. It is the JSON body of POST
// /v1/notify.
type Notice struct {
	// To is the id of a configured URL. The URL itself is never sent to other agents.
	To    string `json:"to"`
	Title string `json:"title"`
	Body  string `json:"body"` // may contain newlines
	// Severity sets the priority. For services with incidents, Incident names the problem, and Escalates is set if its
	// open incident must alert people again. Released agents ignore all three.
	Severity  Severity `json:"severity,omitempty"`
	Incident  string   `json:"incident,omitempty"`
	Escalates bool     `json:"escalates,omitempty"`
}

// MaxNotice is the size limit of Title and Body together, in bytes.
const MaxNotice = 2000

// Check returns an error if a field is invalid.
func (n Notice) Check() error {
	switch {
	case n.Title == "":
		return errors.New("title must not be empty")
	case len(n.Title)+len(n.Body) > MaxNotice:
		return fmt.Errorf("title and body have %d bytes: at most %d are allowed", len(n.Title)+len(n.Body), MaxNotice)
	}
	return cmp.Or(
		checkWord("to", n.To, false),
		checkWord("severity", string(n.Severity), true),
		checkWord("incident", n.Incident, true),
	)
}
