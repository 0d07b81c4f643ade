package delivery

import (
	"context"
	"errors"
	"fmt"
	"mime"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"
	"github.com/nicholas-fedor/shoutrrr/pkg/types"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

const (
	// sendWithin is how long a service may take.
	sendWithin = 15 * time.Second
	// MaxSend is how long Send takes at most.
	MaxSend = sendWithin
	// maxCause limits the text of a service's error, in bytes.
	maxCause = 250
	// maxWaiting limits a Sender's pending attempts, because the library can't cancel them.
	maxWaiting = 5
)

// titled are the services that support a title. For other services the title is the first line.
var titled = []string{"bark", "gotify", "join", "ntfy", "pushbullet", "pushover", "slack", "smtp"}

// newService returns the library's service for u. Use it only once: some services keep their first message's title.
func (u URL) newService(offline bool) (types.Service, error) {
	parsed, err := url.Parse(u.open())
	if err != nil {
		return nil, errors.New("is not a URL")
	}
	routes := router.ServiceRouter{}
	service, err := routes.NewService(u.service())
	if err != nil || u.service() == "logger" {
		all := slices.DeleteFunc(routes.ListServices(), func(s string) bool { return s == "logger" || s == "hangouts" })
		slices.Sort(all)
		return nil, fmt.Errorf("names the unknown service %q: use %s", awa.Clip(awa.CleanText(u.service())),
			awa.Series(all, "or"))
	}
	if offline && u.service() == "matrix" { // avoid the login, which a bare token skips
		password, _ := parsed.User.Password()
		parsed.User = url.UserPassword("", password)
	}
	if strings.Contains(parsed.Scheme, "+") {
		custom, ok := service.(types.CustomURLService)
		if !ok {
			return nil, fmt.Errorf("has the scheme %s, of which %s takes the first word alone", parsed.Scheme, u.service())
		}
		if parsed, err = custom.GetConfigURLFromCustom(parsed); err != nil {
			return nil, fmt.Errorf("is not a URL for %s: %s", u.service(), u.causeOf(err))
		}
	}
	if err := service.Initialize(parsed, nil); err != nil && !offline {
		return nil, errors.New(u.causeOf(err))
	} else if err != nil {
		return nil, fmt.Errorf("is not a URL for %s: %s", u.service(), u.causeOf(err))
	}
	return service, nil
}

// Check validates a notify URL without using the network.
func (u URL) Check() error {
	_, err := u.newService(true)
	return err
}

// Sender sends to one URL. It is safe for concurrent use.
type Sender struct {
	URL URL

	waiting atomic.Int32 // attempts without an answer so far
}

// Send sends a text and waits until the service accepts it. Errors contain no secrets.
func (s *Sender) Send(ctx context.Context, text Text) error {
	if s.waiting.Add(1) > maxWaiting {
		s.waiting.Add(-1)
		return fmt.Errorf("%s takes messages and does not answer", s.URL)
	}
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	sent := make(chan error, 1)
	go func() {
		err := s.URL.send(text.Plain())
		s.waiting.Add(-1)
		sent <- err
	}()
	select {
	case err := <-sent:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%s did not answer within %s", s.URL, time.Since(began).Round(time.Second))
	}
}

// send is like Sender.Send, but has no timeout.
func (u URL) send(text Text) (err error) {
	defer func() {
		if p := recover(); p != nil { // the library can panic on an unexpected answer
			err = fmt.Errorf("%s: the answer can't be read", u)
		}
	}()
	service, err := u.newService(false)
	if err != nil {
		return fmt.Errorf("%s: %w", u, err)
	}
	body, params := text.Title+"\n"+text.Body, types.Params{}
	if slices.Contains(titled, u.service()) {
		body, params = text.Body, types.Params{types.TitleKey: text.Title}
		if u.service() == "smtp" {
			params[types.TitleKey] = mime.QEncoding.Encode("utf-8", text.Title)
		}
	}
	if err := service.Send(body, &params); err != nil {
		return fmt.Errorf("%s: %s", u, u.causeOf(err))
	}
	return nil
}

// request is the end of net/http's prefix for a failed request, after hide has replaced the URL.
const request = `"…": `

// causeOf returns a library error's text without secrets and without the wrapping around a network error.
func (u URL) causeOf(err error) string {
	text := u.hide(awa.CleanText(err.Error()))
	if i := strings.LastIndex(text, request); i >= 0 {
		text = text[i+len(request):]
	}
	return words.Shorten(text, maxCause)
}
