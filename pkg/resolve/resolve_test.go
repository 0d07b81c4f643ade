package resolve

import (
	"context"
	"errors"
	"net"
	"testing"

	"are-we-alive/test/support/testaid"
)

// A refusal must count as temporary, because only such an error ends a strict lookup before the next search domain.
func TestLookupHost_strictRefusal(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer server.Close()
	go func() {
		message := make([]byte, 1500)
		for {
			n, from, err := server.ReadFrom(message)
			if err != nil {
				return
			}
			message[2] |= 0x80 // a response
			message[rcodeOffset] = rcodeRefused
			server.WriteTo(message[:n], from)
		}
	}()
	resolver := Resolver{IsStrict: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp", server.LocalAddr().String())
	}}
	_, err = resolver.LookupHost(t.Context(), "web1.test.")
	if dns, ok := errors.AsType[*net.DNSError](err); !ok || !dns.IsTemporary {
		t.Errorf("the error is %#v", err)
	}
}
