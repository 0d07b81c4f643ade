package notify

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/say"
)

var (
	incidentTarget = targetOf("pagerduty:///0123456789abcdef0123456789abcdef")
	chatTarget     = targetOf("ntfy://ntfy.example/ops")
)

func targetOf(text string) config.Target {
	url, _ := delivery.ParseURL(text)
	return config.Target{URL: url, Resolved: true}
}

// outage returns the message about n1, which is unreachable, and about dead nodes.
func outage(dead ...string) Message {
	status := awa.ClusterStatus{Agent: "web1", Answered: true, Nodes: []awa.NodeStatus{
		{Node: awa.Node{ID: 1, Name: "n1"}, Verdict: awa.Unreachable, SeenBy: []string{"web2"}}}}
	for i, name := range dead {
		status.Nodes = append(status.Nodes, awa.NodeStatus{Node: awa.Node{ID: uint64(i + 2), Name: name}, Verdict: awa.Offline})
	}
	return newMessage(content{status: status, alarms: diagnosis.Diagnose(status, time.Now())}, nil, nil)
}

func titles(texts []delivery.Text) (all []string) {
	for _, text := range texts {
		all = append(all, fmt.Sprint(text.Severity, ": ", text.Title))
	}
	return all
}

func wantTexts(t *testing.T, got []delivery.Text, want ...string) {
	t.Helper()
	if !slices.Equal(titles(got), want) {
		t.Errorf("the service gets %q, want %q", titles(got), want)
	}
}

func TestMessage_TextsFor(t *testing.T) {
	wantTexts(t, outage().TextsFor(chatTarget), "warning: "+say.Unreachable.From("web1").Headline("n1"))
	wantTexts(t, outage("db1").TextsFor(chatTarget), "critical: "+say.Offline("db1"))
	real := outage("db1", "db2").TextsFor(incidentTarget)
	wantTexts(t, real, "critical: "+say.Offline("db1"), "critical: "+say.Offline("db2"),
		"warning: "+say.Unreachable.From("web1").Headline("n1"))

	alarm, recovery := Drill(outage("db1").content.status, 1, time.Now())
	drill := slices.Concat(alarm.TextsFor(incidentTarget), recovery.TextsFor(incidentTarget))
	wantTexts(t, drill, "critical: "+say.Offline("db1"), "ok: "+say.Back("db1")+" after 1 s")
	if drill[0].Incident != drill[1].Incident || drill[0].Incident == real[0].Incident || real[0].Incident == real[1].Incident {
		t.Errorf("TextsFor gives %v, and %v for the drill; want an incident for each node, and one for the drill",
			real, drill)
	}
}

// fakeService returns a receiver whose service gives the answers in turn, and then accepts everything.
func fakeService(target config.Target, answers ...error) (r *URLReceiver, got *[]delivery.Text, askedOthers *int) {
	r, got, askedOthers = newReceiver(target, nil, &reachability{}), new([]delivery.Text), new(int)
	r.send = func(_ context.Context, text delivery.Text) error {
		*got = append(*got, text)
		if len(*got) > len(answers) {
			return nil
		}
		return answers[len(*got)-1]
	}
	r.SendViaOthers = func(context.Context, delivery.Text, int) (string, error) {
		*askedOthers++
		return "", errNoRelay
	}
	return r, got, askedOthers
}

// After a 429, nobody sends until the pause is over. Then only the missing incidents are sent.
func TestURLReceiver_obeysRetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy := &delivery.BusyError{RetryAfter: time.Minute, Err: errors.New("429")}
		r, got, askedOthers := fakeService(incidentTarget, nil, busy)
		m := outage("db1", "db2")
		for range 3 {
			if err := r.Deliver(t.Context(), m); err == nil {
				t.Error("the message counts as sent during the pause")
			}
			<-time.After(20 * time.Second)
		}
		if err := r.Deliver(t.Context(), m); err != nil || *askedOthers > 0 {
			t.Errorf("Deliver after the pause: %v, and other agents were asked %d times; want neither", err, *askedOthers)
		}
		wantTexts(t, *got, "critical: "+say.Offline("db1"), "critical: "+say.Offline("db2"), "critical: "+say.Offline("db2"),
			"warning: "+say.Unreachable.From("web1").Headline("n1"))
	})
}

// A text without an answer may still arrive. If that happens again, the path from this agent may be at fault.
func TestURLReceiver_asksOthersAtSecondSilence(t *testing.T) {
	r, _, askedOthers := fakeService(chatTarget, delivery.ErrUnconfirmed, delivery.ErrUnconfirmed)
	for attempt := range 2 {
		if err := r.Deliver(t.Context(), outage()); err == nil || *askedOthers != attempt {
			t.Errorf("Deliver %d: %v, and other agents were asked %d times; want an error and %d",
				attempt+1, err, *askedOthers, attempt)
		}
	}
}

func TestURLReceiver_asksOneRelayAfterABrokenSession(t *testing.T) {
	for failure, want := range map[error]int{delivery.ErrBrokenOff: 1, errors.New("refused"): maxRelays} {
		r, _, _ := fakeService(chatTarget, failure)
		r.SendViaOthers = func(_ context.Context, _ delivery.Text, most int) (string, error) {
			return fmt.Sprint(most), nil
		}
		if got, _ := r.sendOrAsk(t.Context(), delivery.Text{}); got != fmt.Sprint(want) {
			t.Errorf("after %v, it asks %s agents, want %d", failure, got, want)
		}
	}
}

func TestReachability_brokenSessionIsRetriedSoonOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service := newReachability("n1", "mail")
		tests := 0
		breakOff := func(context.Context, func()) error {
			tests++
			return delivery.ErrBrokenOff
		}
		for _, lasts := range []time.Duration{unreachedWarnsAfter - 10*time.Second, 4 * time.Minute} {
			for range lasts / time.Second {
				service.runIfDue(t.Context(), breakOff, true)
				<-time.After(time.Second)
			}
			if tests != 2 {
				t.Errorf("after another %v, it has made %d tests, want 2", lasts, tests)
			}
		}
	})
}

func TestFreshSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var takes time.Duration
		dial := func(context.Context, string, string) (net.Conn, error) {
			<-time.After(takes)
			conn, _ := net.Pipe()
			return conn, nil
		}
		send := droppingStaleTexts(dial, &reachability{}, func(dial delivery.Dial) sender {
			return func(ctx context.Context, _ delivery.Text) error {
				_, err := dial(ctx, "tcp", "service:443")
				return err
			}
		})
		for i, step := range []struct {
			seconds   time.Duration
			isDropped bool
		}{{3, false}, {7, true}, {7, false}, {7, false}, {0, false}, {7, true}} {
			takes = step.seconds * time.Second
			err := send(t.Context(), delivery.Text{})
			if _, pauses := errors.AsType[*delivery.BusyError](err); pauses != step.isDropped || pauses != (err != nil) {
				t.Errorf("text %d, connected after %v: %v, want it dropped: %t", i, takes, err, step.isDropped)
			}
		}
	})
}

// A connection to an unreachable service shows that the network has just returned, however quick it is.
func TestURLReceiver_writesTextAgainWhenServiceReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dialErr error = syscall.ENETUNREACH
		dial := func(context.Context, string, string) (net.Conn, error) {
			conn, _ := net.Pipe()
			return conn, dialErr
		}
		w := &reachability{}
		send := droppingStaleTexts(w.watching(dial), w, func(dial delivery.Dial) sender {
			return func(ctx context.Context, _ delivery.Text) error {
				_, err := dial(ctx, "tcp", "service:443")
				return err
			}
		})
		for i, want := range []error{syscall.ENETUNREACH, errLate, nil, nil} {
			if err := send(t.Context(), delivery.Text{}); !errors.Is(err, want) {
				t.Errorf("text %d: %v, want %v", i, err, want)
			}
			dialErr = nil
		}
	})
}
