package daemon_test

import (
	"errors"
	"strings"
	"testing"

	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/awatest"
	"are-we-alive/test/support/testaid"
)

// Tests go only to configured channels, at a limited rate, and their failures leave no trace.
func TestChannelTest(t *testing.T) {
	t.Parallel()
	server := newNtfy(t)
	server.refuse = func(int) bool { return true }
	targets := server.target(t, "")
	id := targets[0].URL.ID()
	c := awatest.New(t, 1, awatest.Configure(func(_ int, cfg *daemon.Config) { cfg.Notify = targets }))
	c.WaitSame()
	send := func(test api.ChannelTest) (api.ChannelResult, error) {
		return c.Client().TestChannel(t.Context(), c.Addr(0), test)
	}
	if _, err := send(api.ChannelTest{Channel: "generic+" + server.URL}); !errors.Is(err, awa.ErrBadInput) {
		t.Errorf("a URL in place of an id gets %v", err)
	}
	if _, err := send(api.ChannelTest{Channel: id, Drill: "any text"}); err == nil {
		t.Error("a drill accepts a text that names no node")
	}
	for range 20 {
		result, err := send(api.ChannelTest{Channel: id})
		if err != nil || !strings.Contains(result.Error, "500") || strings.Contains(result.Error, "geheim") {
			t.Fatalf("the result is %+v (%v)", result, err)
		}
	}
	if _, err := send(api.ChannelTest{Channel: id}); !errors.Is(err, awa.ErrShortage) {
		t.Errorf("the 21st test gets %v", err)
	}
	self, err := c.Ping(0)
	testaid.NoError(t, err)
	if self.Notifies || self.Channels[0] != (awa.Channel{ID: id, State: awa.ChannelFailing, TestFailed: true}) {
		t.Errorf("after the tests, the agent answers %+v", self)
	}
}
