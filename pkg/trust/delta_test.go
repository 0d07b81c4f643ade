package trust

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/delta"
	"are-we-alive/test/support/testaid"
)

func TestDelta_isForAgents(t *testing.T) {
	k := NewKey()
	agent := newAgent(t, uidA, "n1", k)
	addr, failures := startHTTP(t, agent)
	checker := newClient(t, awa.RoleCheck, k)
	for ring, want := range map[*Keyring]string{
		agent: delta.Protocol, checker: "http/1.1", newClient(t, awa.RoleMember, k): "http/1.1",
	} {
		below, err := net.Dial("tcp", addr)
		testaid.NoError(t, err)
		conn, err := ring.Connect(t.Context(), below, Target{})
		testaid.NoError(t, err)
		defer conn.Close()
		io.WriteString(conn, "GET / HTTP/1.1\r\nHost: n1\r\n\r\n")
		_, err = http.ReadResponse(bufio.NewReader(conn), nil)
		if got := conn.(*clientConn).ConnectionState().NegotiatedProtocol; got != want || err != nil {
			t.Errorf("the protocol is %s (%v), want %s", got, err, want)
		}
	}

	conn, err := tls.Dial("tcp", addr, agent.offerDelta(checker.Client(Target{})))
	testaid.NoError(t, err)
	defer conn.Close()
	if err := failures.next(t); !errors.Is(err, errDeltaRole) {
		t.Errorf("for a check key that asks for it, the listener reports %v", err)
	}
}
