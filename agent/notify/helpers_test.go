package notify_test

import (
	"testing"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/test/support/sim"
	"are-we-alive/test/support/testaid"
)

// soon is the time in which the agent on duty sends a change.
const soon = 35 * time.Second

// everySweep is a tcp_interval with which each sweep tries a port again.
const everySweep = time.Second

// withPhone runs a test in a world whose agents all have one notify URL.
func withPhone(t *testing.T, o sim.Options, test func(w *sim.World, p *sim.Service)) {
	t.Helper()
	sim.Run(t, o, func(w *sim.World) {
		p := w.AddChannel(sim.Channel{Name: "phone"})
		w.Begin()
		test(w, p)
	})
}

// reportHealth lets all agents report their crashes, and no loss. Call it before Begin.
func reportHealth(w *sim.World) {
	w.NoteCrashes(w.Names()...)
	for _, name := range w.Names() {
		w.ReportLoss(name, sim.NoLoss)
	}
}

func incidentTarget(t *testing.T) config.Target {
	return targets(t, "pagerduty:///0123456789abcdef0123456789abcdef")[0]
}

func targets(t *testing.T, setting string) []config.Target {
	t.Helper()
	var c config.Setting
	testaid.NoError(t, c.UnmarshalText([]byte(setting)))
	return c.Targets
}
