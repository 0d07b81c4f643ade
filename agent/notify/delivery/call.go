package delivery

import (
	"context"
	"fmt"
	"net/http"
)

// Call sends a GET request to an http or https URL, follows redirects, and fails on a status of 400 or more. Errors
// contain no secrets.
func (u URL) Call(ctx context.Context, dial Dial) error {
	ctx, cancel := context.WithTimeout(ctx, sendWithin)
	defer cancel()
	got, err := realNetwork(dial).exchange(ctx, u, request{method: http.MethodGet, url: u.reveal(), follows: true})
	if err != nil {
		return err
	}
	if got.status >= http.StatusBadRequest {
		return fmt.Errorf("%s answers %s", u, statusText(got.status))
	}
	if got.body == unknownCheck {
		return fmt.Errorf("%s answers %q: %w", u, unknownCheck, ErrUnknownCheck)
	}
	return nil
}
