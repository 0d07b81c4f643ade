package trust

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// socketPair returns the two ends of a connection that uses no port.
func socketPair(t testing.TB) (a, b net.Conn) {
	t.Helper()
	syscall.ForkLock.RLock() // no fork until the descriptors are close-on-exec
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	testaid.NoError(t, err)
	var ends [2]net.Conn
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "pair")
		if ends[i], err = net.FileConn(f); err != nil {
			t.Fatal(err)
		}
		f.Close()
		ends[i].SetDeadline(time.Now().Add(testTimeout))
	}
	return ends[0], ends[1]
}

// checkPrintable checks that a Failure is short and has no control characters, although it may quote a stranger's
// input.
func checkPrintable(t *testing.T, err error) {
	t.Helper()
	if err == nil || codeOf(err) == "?" {
		return
	}
	if s := err.Error(); len(s) > 400 || strings.ContainsFunc(s, unicode.IsControl) {
		t.Errorf("the error is %q, want at most 400 bytes without control characters", s)
	}
}

// Arbitrary bytes from a client or a server never complete a handshake, and the error is one printable line.
func FuzzBytes(f *testing.F) {
	agent, client := newAgent(f, uidA, "n1", fixedKey()), newClient(f, awa.RoleCheck, fixedKey())
	for _, s := range []string{
		"", "G", "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "HTTP/1.1 400 Bad " +
			"Request\r\n\r\n", "SSH-2.0-x\r\n", "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
		"\x80\x2e\x01\x03\x01", "\x15\x03\x03\x00\x02\x02\x30", "\x15\x03\x01\x00\x02\x01\x00", "\x16\x03\x01\xff\xff",
		"\x16\x03\x03\x00\x04\x0e\x00\x00\x00",
		"\x14\x03\x03\x00\x01\x01", "\x17\x03\x03\x00\x00", "\x00\x00\x00\x00\x00\x00", "\x15\x03\x03\x00\x02\x02\xff",
	} {
		f.Add([]byte(s))
	}
	a, b := socketPair(f)
	hello := make(chan []byte, 1)
	go func() {
		buf := make([]byte, 4096)
		n, _ := a.Read(buf)
		hello <- buf[:n]
		a.Close()
	}()
	tls.Client(b, client.Client(Target{UID: uidA})).Handshake()
	f.Add(<-hello)

	f.Fuzz(func(t *testing.T, data []byte) {
		data = data[:min(len(data), 16<<10)]
		a, b := socketPair(t)
		failures := newFailureLog()
		conn := agent.serve(a, agent.Server(), failures.record)
		b.Write(data)
		b.(*net.UnixConn).CloseWrite()
		if _, err := conn.Read(make([]byte, 1)); err == nil {
			t.Error("it was let in")
		}
		checkPrintable(t, failures.next(t))
		failures.checkEmpty(t)
		conn.Close()
		b.Close()

		a, b = socketPair(t)
		b.Write(data)
		b.(*net.UnixConn).CloseWrite()
		c := tls.Client(a, client.Client(Target{}))
		err := c.Handshake()
		if err == nil {
			t.Error("a client took it for an agent")
		}
		checkPrintable(t, client.ClientError(err))
		c.Close()
		b.Close()

		a, b = socketPair(t)
		plain := &plainConn{Conn: a, failed: failures.record}
		b.Write(data)
		b.Close()
		got, _ := io.ReadAll(plain)
		a.Close()
		if !bytes.Equal(got, data) {
			t.Error("a plain connection lost something")
		}
	})
}
