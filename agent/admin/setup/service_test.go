package setup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

// The contact can list a new agent before that agent knows it. The check that join prints next would then warn.
func TestSeenFrom_waitsWhileUnlisted(t *testing.T) {
	const uid = "22222222222222222222222222222222"
	for health, want := range map[string]string{
		`["UNLISTED"]`: "it hasn't learned yet that it is on the node list",
		`[]`:           "<nil>",
	} {
		self := fmt.Sprintf(`{"name": "web2", "uid": %q, "health": %s}`, uid, health)
		agents := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/ping" {
				fmt.Fprintf(w, `{"status": %s}`, self)
				return
			}
			fmt.Fprintf(w, `{"agent": "web1", "nodes": [{"id": 2, "name": "web2", "uid": %q, "host": "127.0.0.2",
				"port": "25483", "verdict": "online", "status": %s}]}`, uid, self)
		}))
		t.Cleanup(agents.Close)
		addr := agents.Listener.Addr().String()
		s := &Server{localAddr: addr}
		if got := fmt.Sprint(s.SeenFrom(t.Context(), addr)); got != want {
			t.Errorf("with the health %s it returns %q, want %q", health, got, want)
		}
	}
}
