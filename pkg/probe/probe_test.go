package probe_test

import (
	"context"
	"errors"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/probe"
)

func TestNewTable_tcp(t *testing.T) {
	refused := errors.New("refused")
	table := probe.NewTable(func(_ context.Context, host string, ports []awa.Port, done func(error)) {
		if got, want := host+" "+awa.PortsText(ports), "printer 631,9100"; got != want {
			t.Errorf("tried %s, want %s", got, want)
		}
		go done(refused)
	})
	node := awa.Node{Host: "printer", Port: 631}.WithTCP([]awa.Port{631, 9100})
	result := make(chan error)
	table[node.Kind()](t.Context(), node, func(err error) { result <- err })
	if err := <-result; !errors.Is(err, refused) {
		t.Errorf("got %v, want %v", err, refused)
	}
}
