package delivery

import (
	"context"
	"errors"
	"fmt"
	"net/http"
)

// Call sends a GET request to an http or https URL, and fails on a status of 400 or more. Errors contain no
// secrets.
func (u URL) Call(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.open(), nil)
	if err != nil {
		return errors.New("it is not a URL")
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %s", u, u.causeOf(errors.Unwrap(err))) // the *url.Error quotes the URL
	}
	res.Body.Close()
	if res.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s answers %d %s", u, res.StatusCode, http.StatusText(res.StatusCode))
	}
	return nil
}
