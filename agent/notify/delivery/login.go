package delivery

import (
	"context"
	"net/http"
	"sync"
)

// login keeps the access token of a Matrix user, because Synapse allows five logins, and then one in 333 s.
type login struct {
	mu    sync.Mutex // held during a login, so that the rooms of a URL need only one
	token *string    // nil before the first login; a pointer, so that fmt doesn't show it
}

// sendLoggedIn sends a request with the token of u. If the server refuses the token, it logs in again, once.
func (n *network) sendLoggedIn(ctx context.Context, u URL, r request) (got answer, err error) {
	token := ""
	for range 2 {
		token, err = n.token(ctx, u, *r.login, token)
		if err != nil {
			break
		}
		r.header["Authorization"] = "Bearer " + token
		got, err = n.send(ctx, u, r)
		if got.status != http.StatusUnauthorized {
			break
		}
	}
	return got, err
}

// token returns the token of u. It sends logIn if there is none, or only the refused one.
func (n *network) token(ctx context.Context, u URL, logIn request, refused string) (string, error) {
	u.login.mu.Lock()
	defer u.login.mu.Unlock()
	if u.login.token == nil || *u.login.token == refused {
		got, err := n.send(ctx, u, logIn)
		if err != nil {
			return "", err
		}
		u.login.token = new(got.text("access_token"))
	}
	return *u.login.token, nil
}
