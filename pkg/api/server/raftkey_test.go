package server

import (
	"errors"
	"log/slog"
	"net"
	"testing"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/awatest/testaid"
	"are-we-alive/pkg/trust"
)

// A stream that was accepted just before its key was removed brings Raft nothing.
func TestRaft_keyRemoved(t *testing.T) {
	agent := newFake(t)
	self := agent.Self()
	ring, err := trust.NewAgent([]trust.Key{trust.NewKey()}, self.UID, self.Name)
	if err != nil {
		t.Fatal(err)
	}
	addr := testaid.Serve(t, NewServer(Config{Agent: agent, Log: slog.New(slog.DiscardHandler), Secure: ring.Listener,
		Role: ring.RoleOf}))
	client := api.NewClient(api.ClientConfig{Secure: ring.Secure, Caller: func() awa.Caller {
		return awa.Caller{UID: awa.NewUID(), Cluster: self.Cluster, History: self.History}
	}})
	defer client.Close()
	far, err := client.DialRaft(t.Context(), addr, self.UID)
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	near := <-agent.streams
	defer near.Close()
	far.Write([]byte("ab"))
	if _, err := near.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := ring.SetKeys([]trust.Key{trust.NewKey()}); err != nil {
		t.Fatal(err)
	}
	if n, err := near.Read(make([]byte, 1)); n > 0 || !errors.Is(err, net.ErrClosed) {
		t.Errorf("it reads %d bytes: %v", n, err)
	}
}
