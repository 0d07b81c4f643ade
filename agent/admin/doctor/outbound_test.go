package doctor

import (
	"context"
	"strings"
	"testing"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
)

// noCallsToOutbound fails the test if doctor pings an outbound-only server other than its own.
type noCallsToOutbound struct {
	*world
	t *testing.T
}

// Ping implements Asker.
func (w noCallsToOutbound) Ping(ctx context.Context, addr string, fresh bool) (awa.Self, error) {
	if n := w.nodeAt(addr); n.IsOutboundOnly() && n.Name != "web1" {
		w.t.Errorf("doctor has pinged %s, which is outbound-only", n.Name)
	}
	return w.world.Ping(ctx, addr, fresh)
}

func TestLook_outboundOnly(t *testing.T) {
	noReport := awa.NodeStatus{Verdict: awa.Offline, Symptom: awa.CauseNoReport, Error: "stopped reporting"}
	blocked := awa.NodeStatus{Verdict: awa.Offline, Stage: awa.StageConnect, Symptom: awa.CauseNoAnswer}
	for name, test := range map[string]struct {
		outbound  int // the index of the outbound-only node
		change    func(*world)
		want, not string
	}{
		"another server reports": {2, func(w *world) { w.online["web3"] = true },
			"2 of 2 agents answer\n1 of 1 outbound-only server reports\n", "✗"},
		"another server has stopped reporting": {2, func(w *world) { w.agent = map[string]awa.NodeStatus{"web3": noReport} },
			say.Of(diagnosis.NoReport).Line("web3"), "firewall"},
		"this server reports": {0, func(*world) {},
			"web1 is outbound-only, and web2 and web3 see it online\n", "✗"},
		"the reports of this server don't arrive": {0, func(w *world) { w.seen = noReport },
			"web1 is outbound-only, but web2 and web3 get no reports from it ✗", "firewall"},
		"this server is ordinary, and only calls": {2, func(w *world) { w.seen, w.online["web3"] = blocked, true },
			`set "outbound_only": true`, "no reports"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(3)
			w.nodes[test.outbound] = w.nodes[test.outbound].WithOutboundOnly(true)
			test.change(w)
			s := w.server(t)
			s.Ask = noCallsToOutbound{w, t}
			if got := print(Look(t.Context(), s)); !strings.Contains(got, test.want) || strings.Contains(got, test.not) {
				t.Errorf("doctor finds\n%s\nwant %q, and not %q", got, test.want, test.not)
			}
		})
	}
}

func TestLook_labelOfAnOutboundOnlyAgent(t *testing.T) {
	site := map[string]string{"site": "b"}
	w := newWorld(3)
	w.nodes[2] = w.nodes[2].WithOutboundOnly(true)
	w.nodes[2].Labels = site
	w.nodes = append(w.nodes, awa.Node{ID: 9, Name: "printer", Host: "192.0.2.9", Port: 1}.WithPing().WithFrom(site))
	if got := print(Look(t.Context(), w.server(t))); strings.Contains(got, "site=b") {
		t.Errorf("doctor finds\n%s\nwant the label to count", got)
	}
}

// lender is a world whose agents try an address for doctor, with the same result.
type lender struct {
	*world
	reached  api.Reached
	callerIP string
}

// CallerIP implements reacher.
func (w lender) CallerIP(context.Context, string) (string, error) { return w.callerIP, nil }

// Reach implements reacher.
func (w lender) Reach(context.Context, string, string) (api.Reached, error) { return w.reached, nil }

func TestLook_nameThatOnlyOthersResolve(t *testing.T) {
	unknown := &awa.PingError{Stage: awa.StageResolve, Err: awa.ErrNoSuchHost}
	for wantsFault, reached := range map[bool]api.Reached{false: {}, true: {Failure: unknown}} {
		w := newWorld(3)
		w.fails["web3"] = unknown
		w.online["web3"] = true
		s := w.server(t)
		s.Member = lender{world: w, reached: reached}
		if got := print(Look(t.Context(), s)); strings.Contains(got, say.Unresolved.From("web1").Headline("web3")) != wantsFault {
			t.Errorf("doctor finds\n%s\nwant a fault of the name: %t", got, wantsFault)
		}
	}
}

func TestLook_outboundOnlyNeedsOneContact(t *testing.T) {
	timeout := &awa.PingError{Stage: awa.StageConnect, Err: context.DeadlineExceeded}
	for _, isCutOff := range []bool{false, true} {
		w := newWorld(2)
		w.nodes[0] = w.nodes[0].WithOutboundOnly(true)
		w.fails[""] = timeout // every unlisted address
		if isCutOff {
			w.fails["web2"] = timeout
		}
		s := w.server(t)
		s.OutboundOnly = true
		s.Join = []string{"127.1.9.9", w.nodes[1].Addr()}
		got := print(Look(t.Context(), s))
		if strings.Contains(got, "✗") != isCutOff || strings.Contains(got, "List running agents") {
			t.Errorf("doctor finds\n%s\nwant a fault: %t, and no advice to replace the contacts", got, isCutOff)
		}
	}
}

// The other agents get this server's calls from a public address, which it doesn't have itself.
func TestLook_behindOneToOneNAT(t *testing.T) {
	const public = "203.0.113.11"
	blocked := api.Reached{Failure: &awa.PingError{Stage: awa.StageConnect, Err: context.DeadlineExceeded}}
	for name, test := range map[string]struct {
		listed    string
		reached   api.Reached
		want, not string
	}{
		"listed at its private address": {"127.1.0.2", api.Reached{}, "but at " + public + " ✗ Register", "firewall"},
		"its port is closed":            {public, blocked, "a firewall blocks the port", "not its address"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(2)
			w.nodes[0].Host = test.listed
			w.seen = awa.NodeStatus{Verdict: awa.Offline, Stage: awa.StageConnect, Symptom: awa.CauseNoAnswer}
			s := w.server(t)
			s.Addr = "127.1.0.2:7" // where its own server reaches it
			w.elsewhere = map[string]string{"web1": s.Addr}
			s.Member = lender{world: w, reached: test.reached, callerIP: public}
			if got := print(Look(t.Context(), s)); !strings.Contains(got, test.want) || strings.Contains(got, test.not) {
				t.Errorf("doctor finds\n%s\nwant %q, and not %q", got, test.want, test.not)
			}
		})
	}
}

// A cloud without hairpin NAT has no address that works for both the office and the neighbor.
func TestLook_keepsAnAddressThatWorksForSome(t *testing.T) {
	w := newWorld(3)
	w.nodes[0].Host = "203.0.113.11"
	w.seen = awa.NodeStatus{Verdict: awa.Unreachable, Stage: awa.StageConnect, Symptom: awa.CauseNoAnswer}
	w.reachedBy = "web2"
	s := w.server(t)
	s.Addr = "127.1.0.2:7"
	w.elsewhere = map[string]string{"web1": s.Addr}
	noRoute := api.Reached{Failure: &awa.PingError{Stage: awa.StageConnect, Err: context.DeadlineExceeded}}
	s.Member = lender{world: w, reached: noRoute, callerIP: "127.1.0.2"}
	got := print(Look(t.Context(), s))
	if !strings.Contains(got, "path accept web1 web3") || strings.Contains(got, "Register") {
		t.Errorf("doctor finds\n%s\nwant the path, and no other address", got)
	}
}
