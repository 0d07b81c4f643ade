package socket

import (
	"net"
	"testing"
)

// A name server's failure always has the same text, without details such as port numbers.
func TestRootCause_nameServer(t *testing.T) {
	for text, err := range map[string]error{
		"no such host": &net.DNSError{Err: "no such host", Server: "10.0.0.53:53", IsNotFound: true},
		"name server 10.0.0.53: no answer in time": &net.DNSError{Err: "i/o timeout", Server: "10.0.0.53:53",
			IsTimeout: true},
		"name server 10.0.0.53: server misbehaving": &net.DNSError{Err: "server misbehaving", Server: "10.0.0.53:53"},
		"name server 127.0.0.1: connection refused": &net.DNSError{
			Err: "read udp 127.0.0.1:51996->127.0.0.1:53: read: connection refused", Server: "127.0.0.1:53"},
		"name server 10.0.0.53:5353: no route to host": &net.DNSError{Err: "dial udp 10.0.0.53:5353: connect: no " +
			"route to host",
			Server: "10.0.0.53:5353"},
		"no answer in time": &net.DNSError{Err: "i/o timeout", IsTimeout: true},
	} {
		if got := RootCause(err).Error(); got != text {
			t.Errorf("RootCause(%v) = %q, want %q", err, got, text)
		}
	}
}
