package report_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
	"are-we-alive/test/support/say"
)

// crashed makes a node come back some time ago, after four minutes.
func crashed(ago time.Duration) func(*node) {
	back := now.Add(-ago).Unix()
	return func(n *node) { n.Crash = &awa.Crash{At: back - 240, Back: back} }
}

func measured(percent float64) func(*node) {
	return func(n *node) { n.Loss = &awa.Loss{Percent: percent} }
}

func lossyLink(percent float64) func(*node) {
	return func(n *node) {
		n.Loss = &awa.Loss{Percent: percent, Link: &awa.LossyLink{SeenBy: 3, Of: 3, Since: now.Unix() - 300}}
	}
}

// lossyPaths makes the packets of some agents to a node get lost.
func lossyPaths(percent float64, from ...string) func(*node) {
	return func(n *node) {
		n.Loss = &awa.Loss{Percent: 1}
		for _, name := range from {
			n.Loss.Paths = append(n.Loss.Paths, awa.LossyPath{From: name, Percent: percent})
		}
	}
}

// halfAlive returns a status with a recent and an old crash, a lossy link, two lossy paths, and a node without a figure.
func halfAlive() status {
	return web(7).withRange(1, 6, measured(0)).with(crashed(10*time.Minute), 2).with(crashed(2*time.Hour), 3).
		with(lossyLink(16.24), 4).with(lossyPaths(12, "web1", "web5"), 6)
}

func TestHeadline_halfAlive(t *testing.T) {
	var (
		reboot   = say.Crashed.Plugin("web2") + " at 17:46, back after 4 min"
		linkLoss = say.LosesPackets.Headline("web2") + ": about 16%, seen by 3 of 3 agents"
		pathLoss = say.Path("web1", "web2").Headline("") + ": about 12%"
		fine     = "OK - 12 nodes online"
	)
	crash := web(12).with(crashed(10*time.Minute), 2)
	link := web(12).with(lossyLink(16), 2)
	path := web(12).with(lossyPaths(12, "web1"), 2)
	slight := web(12).with(measured(2.5), 2)
	inRoom := func(n *node) { n.Node.Labels = map[string]string{"room": "a"} }
	for _, c := range []struct {
		st             status
		settings, want string
	}{
		{crash, "", "WARNING - " + reboot + " (12 nodes online)"},
		{crash, "health=unexpected_reboot=critical", "CRITICAL - " + reboot + " (…"},
		{crash, "health=UNEXPECTED_REBOOT=ok", fine + ". " + reboot},
		{crash, "node=web2", "WARNING - " + reboot + " (web2 online, …"},
		{crash, "exclude=web2", "OK - 11 nodes online"},
		{crash.with(maintained, 2), "", "OK - 11 nodes online, 1 under maintenance"},
		{crash.with(refusing, 2), "", "CRITICAL - " + say.AgentDown.Plugin("web2") + ". " + reboot + " (…"},
		{crash.with(lossyLink(16), 2), "", "WARNING - " + reboot + ". " + linkLoss + " (…"},
		{web(12).with(crashed(time.Hour+time.Second), 2), "", fine},
		{app(40).withRange(13, 24, crashed(10*time.Minute)), "",
			"WARNING - " + say.Crashed.Plugin("All 12 nodes of rack=r2") + " at 17:46, back within 4 min (…"},

		{link, "", "WARNING - " + linkLoss + " (12 nodes online)"},
		{link, "health=PACKET_LOSS=critical", "CRITICAL - " + linkLoss + " (…"},
		{link, "loss-warning=20", fine},
		{link, "loss-warning=16%", fine},
		{link, "loss-warning=~:", fine},
		{link, "loss-warning= loss-critical=", "WARNING - " + linkLoss + " (…"},
		{link, "loss-critical=20", "WARNING - " + linkLoss + " (…"},
		{link, "loss-critical=15%", "CRITICAL - " + linkLoss + " (…"},
		{link, "loss-warning=20 health=PACKET_LOSS=critical", fine},
		{link, "loss-critical=15 health=PACKET_LOSS=ok", "CRITICAL - …"},
		{link.with(maintained, 2), "loss-critical=1", "OK - 11 nodes online, 1 under maintenance"},
		{link.with(lossyLink(40), 3), "loss-critical=20",
			"CRITICAL - " + say.LosesPackets.Headline("web3") + ": about 40%…. " + linkLoss + " (…"},
		{slight, "", fine},
		{slight, "loss-critical=20", fine},
		{slight, "loss-warning=2", "WARNING - " + say.LosesPackets.Headline("web2") + ": about 2.5% (12 nodes online)"},
		{slight, "loss-critical=2", "CRITICAL - " + say.LosesPackets.Headline("web2") + ": about 2.5% (…"},
		{web(12), "loss-warning=@0:100", fine},

		{path, "", "WARNING - " + pathLoss + " (12 nodes online)"},
		{path.with(lossyPaths(9, "web2"), 1), "", "WARNING - " + pathLoss + " (12 nodes online)"},
		{path, "loss-warning=15", fine},
		{path, "loss-warning=5 loss-critical=10", "CRITICAL - " + pathLoss + " (…"},
		{path, "node=web1", "WARNING - " + pathLoss + " (web1 online, …"},
		{path, "node=web2", "WARNING - " + pathLoss + " (web2 online, …"},
		{path, "node=web3", "OK - web3 online, 0.202 ms"},
		{path.with(inRoom, 1, 5), "label=room=a", "WARNING - " + pathLoss + " (2 nodes online)"},
		{path.with(maintained, 1), "", "OK - 11 nodes online, 1 under maintenance"},
	} {
		t.Run(c.settings, func(t *testing.T) { assertMatch(t, judge(t, c.st, c.settings).Headline(), "AWA "+c.want) })
	}
}

func TestSettings_badLossRanges(t *testing.T) {
	for setting, want := range map[string]string{
		"loss-warning=101":       `loss-warning: "101" is not a packet loss: give percentages from 0 to 100, such as 5`,
		"loss-critical=-1:5":     `loss-critical: "-1:5" is not a packet loss: …`,
		"loss-warning=20%:10":    `loss-warning: "20%:10" is not a range: its start is above its end`,
		"loss-warning=100.0,20%": `loss-warning: "100.0,20%" is not a range: …`,
	} {
		_, _, err := parse(setting)
		assertMatch(t, fmt.Sprint(err), want)
	}
}

func TestEvaluate_lossLimitsNeedNoHealthRules(t *testing.T) {
	st := awa.ClusterStatus(halfAlive())
	assertMatch(t, report.Evaluate(st, report.Selection{}, report.Rules{}, now).State.String(), "OK")
	limit, _ := report.ParseThreshold("5")
	rules := report.Rules{Loss: report.Limits{Warning: limit}}
	assertMatch(t, report.Evaluate(st, report.Selection{}, rules, now).State.String(), "WARNING")
}

func TestFormats_lossFigure(t *testing.T) {
	verbose := report.Options{Verbose: 2}
	assertMatch(t, render(t, "table", judge(t, halfAlive(), ""), verbose), "…\n"+
		"PACKET_LOSS: "+say.Path("web5", "web6").Headline("")+": about 12%\n"+
		"… node maintain web4 --only PACKET_LOSS --for 1d\n"+
		"Name  Status  Since  RTT     Loss  Host:Port …\nweb4  Online  1 h    0.2 ms  16%   …"+
		"\nweb3  Online  1 h    0.2 ms  0%    …\nweb7  Online  1 h    0.2 ms  -     …")
	for settings, want := range map[string]string{
		"loss-warning=5% loss-critical=20": "16.2%;5;20",
		"node=web5":                        "12%;;",
		"node=web3":                        "0%;;",
	} {
		line := render(t, "nagios", judge(t, halfAlive(), settings), report.Options{})
		assertMatch(t, line, "…;;;0;3 loss_max="+want+";0;100\n")
	}
	unmeasured := judge(t, web(3).with(both(lossyLink(50), refusing), 2), "loss-warning=5")
	for _, format := range report.FormatNames() {
		if out := render(t, format, unmeasured, verbose); strings.Contains(strings.ToLower(out), "loss") {
			t.Errorf("%s has a loss that is not measured:\n%s", format, out)
		}
	}
}
