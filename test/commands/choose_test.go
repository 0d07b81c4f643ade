package commands

import (
	"net"
	"sync/atomic"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

func TestMaintain_triesASilentAgentOnce(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t)
	a.AwaitOutput("awa-agent node list", "a1")
	for _, name := range []string{"w1", "w2", "w3"} {
		a.MustRun("node add " + name + " " + name + ".onion --label rack=r7")
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer silent.Close()
	var connections atomic.Int64
	go func() {
		for {
			conn, err := silent.Accept()
			if err != nil {
				return
			}
			defer conn.Close()
			connections.Add(1)
		}
	}()
	a.MustRun("node maintain --label rack=r7 --for 1h --agent "+silent.Addr().String()+","+a.Addr(), "w3 is under")
	if got := connections.Load(); got > 1 {
		t.Errorf("node maintain connected to the silent agent %d times, want once", got)
	}
}
