package socket

import (
	"math"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// TimesOf returns the times of a connection. It costs one system call.
func TimesOf(conn net.Conn) Times {
	info, ok := Info(conn)
	if !ok {
		return Times{}
	}
	return timesIn(info)
}

// TimesOfFD is TimesOf for a file descriptor.
func TimesOfFD(fd int) Times {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return Times{}
	}
	return timesIn(info)
}

func timesIn(info *unix.TCPInfo) (times Times) {
	times.SinceData = max(0, time.Duration(info.Last_data_recv)*time.Millisecond-tick())
	if info.Min_rtt != math.MaxUint32 { // the value before the first measurement
		times.MinRTT = time.Duration(info.Min_rtt) * time.Microsecond
	}
	return times
}

// longestTick is the tick of a kernel with CONFIG_HZ=100.
const longestTick = 10 * time.Millisecond

// tick returns the length of the kernel's tick (jiffy), which is the resolution of its coarse clocks.
var tick = sync.OnceValue(func() time.Duration {
	var resolution unix.Timespec
	if unix.ClockGetres(unix.CLOCK_MONOTONIC_COARSE, &resolution) != nil {
		return longestTick
	}
	return time.Duration(resolution.Nano())
})
