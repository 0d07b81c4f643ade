package delivery

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"testing"
)

func TestURL_Host_isWhatSendDials(t *testing.T) {
	for _, text := range []string{
		"ntfy://push.test/ops", "generic+http://hook.test:8080/x", "generic+https://hook.test/x",
		"telegram://123:abc@telegram?chats=1", "smtp://mail.test:25/?from=a@mail.test&to=b@mail.test",
	} {
		dialed := ""
		s := Sender{URL: mustParse(t, text), Dial: func(_ context.Context, _, addr string) (net.Conn, error) {
			dialed, _, _ = net.SplitHostPort(addr)
			return nil, errors.New("no network")
		}}
		err := s.Send(t.Context(), Test("web1"))
		if got := s.URL.Host(); got == "" || got != dialed {
			t.Errorf("Host of %s = %q, want %q, which Send dialed (%v)", text, got, dialed, err)
		}
	}
}

func TestURL_Host_proxy(t *testing.T) {
	proxy := http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.test:3128"})
	if got := mustParse(t, "ntfy://push.test/ops").host(proxy); got != "proxy.test" {
		t.Errorf("host behind a proxy = %q, want proxy.test", got)
	}
}
