package delivery

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestSender_Send_keepsTheLogin(t *testing.T) {
	var valid atomic.Int32
	m := newMock(t, "matrix.test", func(w http.ResponseWriter, r *http.Request) {
		token := fmt.Sprint("token", valid.Load())
		if !strings.HasSuffix(r.URL.Path, "/login") && r.Header.Get("Authorization") != "Bearer "+token {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		fmt.Fprintf(w, `{"access_token":%q,"room_id":"!r","event_id":"$1"}`, token)
	})
	rooms := mustParse(t, "matrix://me:geheim@matrix.test?rooms=a,b,c").Each()
	sendAll := func(when string, wantLogins int) {
		var all sync.WaitGroup
		for _, room := range rooms {
			all.Go(func() {
				sender := Sender{URL: room, network: m.network}
				if err := sender.Send(t.Context(), alarm()); err != nil {
					t.Errorf("Send %s: %v, want no error", when, err)
				}
			})
		}
		all.Wait()
		got := fmt.Sprint(m.take())
		if strings.Count(got, "/login") != wantLogins || strings.Count(got, "/send/") != len(rooms) {
			t.Errorf("Send %s requests %s, want %d logins and a message for each room", when, got, wantLogins)
		}
	}
	sendAll("at first", 1)
	sendAll("with a token", 0)
	valid.Add(1)
	sendAll("after a logout", 1)
}
