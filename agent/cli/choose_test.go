package cli

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestAsk_silentAgentGetsOnePing(t *testing.T) {
	var pings atomic.Int64
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/ping" {
			t.Errorf("the silent agent got %s %s, want only a ping", r.Method, r.URL)
			return
		}
		pings.Add(1)
		<-r.Context().Done()
	}))
	defer silent.Close()
	defer silent.CloseClientConnections()
	k := newListKeeper(t)
	k.save("list", "[r7] n[01:40]")
	for _, line := range []string{
		importing + "list", "node maintain --label group=r7 --until-online", "node remove --label group=r7",
	} {
		k.run(line+" --agent "+silent.Listener.Addr().String(), "n40")
	}
	if got := pings.Load(); got > 3 {
		t.Errorf("three commands pinged the silent agent %d times, want once each", got)
	}
}

func TestEdit_needlessEditsShareTheList(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "[r7] n[01:40]")
	k.run(importing + "list")
	reads := func() int {
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.reads
	}
	before := reads()
	k.run("node maintain --label group=r7 --off", "n40 is already up to date")
	if got := reads() - before; got > 2 {
		t.Errorf("node maintain --off read the list %d times, want once from the agent and once from the leader", got)
	}
}
