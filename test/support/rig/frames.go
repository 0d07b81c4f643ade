package rig

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Tap opens an interface for reading and writing frames. Each frame has a header with the kernel's
// pending work, such as checksum offload.
func Tap(name string) (*os.File, error) {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return nil, err
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	const everyProtocol = unix.ETH_P_ALL<<8&0xff00 | unix.ETH_P_ALL>>8 // in network order
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_VNET_HDR, 1),
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_IGNORE_OUTGOING, 1),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: everyProtocol, Ifindex: link.Index}),
	)
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// ForwardFrames forwards each frame after a delay, until from is closed.
func ForwardFrames(from, to *os.File, delay time.Duration) {
	ForwardFramesUnevenly(from, to, func() time.Duration { return delay })
}

// ForwardFramesUnevenly is like ForwardFrames, but calls delay for each frame. The frames keep their order.
func ForwardFramesUnevenly(from, to *os.File, delay func() time.Duration) {
	type frame struct {
		due  time.Time
		data []byte
	}
	frames := make(chan frame, 10_000)
	var writer sync.WaitGroup
	writer.Go(func() {
		for f := range frames {
			<-time.After(time.Until(f.due))
			to.Write(f.data) // a frame that doesn't fit is lost, as on a wire
		}
	})
	defer writer.Wait()
	defer close(frames)
	buf := make([]byte, 1<<17)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		frames <- frame{time.Now().Add(delay()), append([]byte(nil), buf[:n]...)}
	}
}
