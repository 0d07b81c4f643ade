package echo

import (
	"fmt"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

func TestReadReplies_leavesOutTimeInSocket(t *testing.T) {
	needSocket(t)
	s := newSockets(icmp4(), openSocket, func(int, protocol) {})
	defer s.close()
	r := requests{pending: map[token]request{}}
	to := address{ip: netip.MustParseAddr("127.0.0.1")}
	// The kernel begins to stamp packets a moment after the first socket asks for it.
	testaid.Await(t, 20*time.Second, func() error {
		answer := make(chan time.Duration, 1)
		sent := time.Now()
		testaid.NoError(t, s.write(to, r.add(request{to: to, sent: sent, answer: answer})))
		fd := s.readers[len(s.readers)-1].fd
		testaid.Eventually(t, "the reply has arrived", func() bool {
			_, _, err := syscall.Recvfrom(fd, make([]byte, 1), syscall.MSG_PEEK)
			return err == nil
		})
		arrivedWithin := time.Since(sent)
		r.readReplies(fd, s.proto)
		if len(answer) == 0 {
			return fmt.Errorf("no reply from %v", to.ip)
		}
		if rtt := <-answer; rtt <= 0 || rtt > arrivedWithin {
			return fmt.Errorf("the round trip is %v, but the reply arrived within %v", rtt, arrivedWithin)
		}
		return nil
	})
}
