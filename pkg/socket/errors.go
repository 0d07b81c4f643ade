package socket

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"

	"are-we-alive/pkg/awa"
)

// ErrClosed means that the other end has closed the connection too early.
var ErrClosed = errors.New("the connection was closed without an answer")

// RootCause reduces a network error to its cause, such as "connection refused". The caller already knows the addresses.
func RootCause(err error) error {
	errno, isErrno := errors.AsType[syscall.Errno](err)
	dns, isDNS := errors.AsType[*net.DNSError](err)
	switch {
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case isDNS && dns.IsNotFound:
		return awa.ErrNoSuchHost
	case isDNS && dns.Server != "":
		return &awa.NameServerError{Server: strings.TrimSuffix(dns.Server, ":53"), Err: dnsCause(dns)}
	case errors.Is(err, context.DeadlineExceeded), awa.IsTimeout(err):
		return ErrNoAnswer
	case isErrno:
		return errno
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF): // during a handshake, or TLS without close_notify
		return ErrClosed
	}
	return err
}

// dnsCause returns the cause of a DNS error without the port numbers, which differ each time.
func dnsCause(err *net.DNSError) error {
	if err.IsTimeout {
		return ErrNoAnswer
	}
	for _, errno := range []syscall.Errno{syscall.ECONNREFUSED, syscall.ENETUNREACH, syscall.EHOSTUNREACH,
		syscall.EPERM} { // by the firewall of this server
		if strings.HasSuffix(err.Err, errno.Error()) {
			return errno
		}
	}
	return errors.New(err.Err)
}

// ErrNoAnswer is a timeout. It matches context.DeadlineExceeded in errors.Is.
var ErrNoAnswer error = noAnswer{}

type noAnswer struct{}

func (noAnswer) Error() string        { return "no answer in time" }
func (noAnswer) Is(target error) bool { return target == context.DeadlineExceeded }

// ConnectError returns the *awa.PingError of a failed attempt to connect to addr.
func ConnectError(err error, addr string) error {
	return &awa.PingError{Stage: awa.StageConnect, Err: cmp.Or(shortageOf(err, addr), RootCause(err))}
}

// LookupError returns the *awa.PingError of a name that can't be looked up.
func LookupError(err error) error {
	short := shortageOf(errors.Join(err, outOfFiles()), "")
	return &awa.PingError{Stage: awa.StageResolve, Err: cmp.Or(short, RootCause(err))}
}

// A lack of local resources has its own error, awa.ErrShortage, so that it is not mistaken for a dead node.

// shortageOf returns an awa.ErrShortage with advice if dialing addr failed for lack of resources, and otherwise nil.
func shortageOf(err error, addr string) error {
	why := ""
	switch {
	case errors.Is(err, syscall.EMFILE):
		why = "too many open files: raise LimitNOFILE= in the systemd unit, or ulimit -n"
	case errors.Is(err, syscall.ENFILE):
		why = "too many open files in system: raise the sysctl fs.file-max, or find what uses them with lsof"
	case errors.Is(err, syscall.ENOBUFS), errors.Is(err, syscall.ENOMEM):
		why = "the system has no memory left for a connection: find out what uses it"
	case errors.Is(err, syscall.EADDRNOTAVAIL) && hasSource(addr):
		why = "no local port left: raise the sysctl net.ipv4.ip_local_port_range, or find what uses them with ss -tan"
	default:
		return nil
	}
	return &awa.Fault{Code: awa.ErrShortage, Text: why}
}

// hasSource reports whether the system has a source address for addr. EADDRNOTAVAIL also occurs if it has none, such as
// for ::1 with IPv6 off, and then the node is permanently unreachable from here. The test connects a UDP socket, which
// needs the same source address but sends nothing.
func hasSource(addr string) bool {
	c, err := net.Dial("udp", addr)
	if err != nil {
		return false
	}
	c.Close()
	return true
}

// outOfFiles tries to open a file and returns the error. A lookup can fail because /etc/hosts could not be opened.
func outOfFiles() error {
	f, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	f.Close()
	return nil
}
