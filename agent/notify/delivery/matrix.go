package delivery

import (
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/matrix"
)

// MatrixPasswordForm is the form of a Matrix URL that keeps working, because the agent logs in again when it must.
const MatrixPasswordForm = "matrix://USER:PASSWORD@HOST?rooms=ROOM:SERVER"

// HasExpiringToken reports whether u has an access token of the Matrix Authentication Service, which expires within
// hours. Such a URL passes a test today, and fails at the first alarm. The remedy is MatrixPasswordForm.
func (u URL) HasExpiringToken() bool {
	parsed, err := url.Parse(u.reveal())
	if err != nil || u.service() != "matrix" {
		return false
	}
	token, _ := parsed.User.Password()
	return parsed.User.Username() == "" && strings.HasPrefix(token, "mat_")
}

// matrixRequests returns the requests that join the URL's rooms or list the joined ones, and send to each.
func matrixRequests(c *matrix.Config, m message) ([]request, error) {
	if c.Password == "" {
		return nil, errors.New("the password or access token is missing")
	}
	if len(c.Rooms) == 0 && m.url.Fragment != "" && endsWithRooms.MatchString(m.url.RawQuery) {
		return nil, errors.New("the room is missing") // without one, all of the user's rooms would get the text
	}
	session := matrixSession{api: m.at("/_matrix/client/v3/"), text: m.whole()}
	if c.User == "" {
		session.token = c.Password
		return session.toRooms(c.Rooms), nil
	}
	login := postJSON(session.api+"login", object{"type": "m.login.password", "password": c.Password,
		"identifier": object{"type": "m.id.user", "user": c.User}}, hasText("access_token"))
	login.prepares = true
	session.login = &login
	return session.toRooms(c.Rooms), nil
}

// endsWithRooms matches a query that the # of a room's alias has cut off.
var endsWithRooms = regexp.MustCompile(`(?i)\brooms?=$`)

// matrixSession builds the requests of a user, who has either a token or a login.
type matrixSession struct {
	api, token, text string
	login            *request
}

func (s matrixSession) toRooms(rooms []string) (requests []request) {
	if len(rooms) == 0 {
		return []request{s.toJoinedRooms()}
	}
	for _, room := range rooms {
		join := s.call(http.MethodPost, "join/"+url.PathEscape(room), object{}, hasText("room_id"))
		join.prepares = true
		join.then = func(a answer) []request { return []request{s.toRoom(a.text("room_id"))} }
		requests = append(requests, join)
	}
	return requests
}

// toJoinedRooms fails if the user is in no room, because nobody would get the text.
func (s matrixSession) toJoinedRooms() request {
	joined := func(a answer) (requests []request) {
		rooms, _ := a.fields["joined_rooms"].([]any)
		for _, room := range rooms {
			id, _ := room.(string)
			requests = append(requests, s.toRoom(id))
		}
		return requests
	}
	list := s.call(http.MethodGet, "joined_rooms", nil, func(a answer) bool { return len(joined(a)) > 0 })
	list.body = ""
	list.prepares = true
	list.then = joined
	return list
}

func (s matrixSession) toRoom(id string) request {
	path := "rooms/" + url.PathEscape(id) + "/send/m.room.message/" + rand.Text()
	return s.call(http.MethodPut, path, object{"msgtype": "m.text", "body": s.text}, hasText("event_id"))
}

func (s matrixSession) call(method, path string, body object, confirms func(answer) bool) request {
	r := postJSON(s.api+path, body, confirms)
	r.method = method
	r.login = s.login
	r.header["Authorization"] = "Bearer " + s.token
	return r
}
