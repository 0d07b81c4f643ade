package trust

import (
	"crypto/tls"
	"net"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// P-256 is only for FIPS mode: an ordinary handshake uses X25519, and needs no second hello.
func TestKeyring_prefersX25519(t *testing.T) {
	keys := []Key{NewKey()}
	agent, err := NewAgent(keys, awa.NewUID(), "web1")
	testaid.NoError(t, err)
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()
	served := make(chan error, 1)
	go func() { served <- tls.Server(far, agent.Server()).Handshake() }()
	client := tls.Client(near, agent.Client(Target{}))
	testaid.NoError(t, client.Handshake())
	testaid.NoError(t, <-served)
	if s := client.ConnectionState(); s.CurveID != tls.X25519 || s.HelloRetryRequest {
		t.Errorf("the curve is %v, and a second hello: %v", s.CurveID, s.HelloRetryRequest)
	}
}
