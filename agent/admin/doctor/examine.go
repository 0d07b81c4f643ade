package doctor

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
	"time"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	notifyconfig "are-we-alive/agent/notify/config"
	"are-we-alive/agent/notify/delivery"
)

// Options select what Examine does.
type Options struct {
	// ConfigFile limits the examination to this configuration and the files that it names. "" means the whole server.
	ConfigFile string
	// Notify sends a test message through the on_event script and the URLs of notify, and calls heartbeat_url.
	Notify bool
}

// Report is the result of Examine.
type Report struct {
	Findings []Finding
	// KeyDenied is set if this user can read no key, and so couldn't ask any agent.
	KeyDenied bool
	// TestMessages delivers the findings about the URLs of notify, once. They come later, because a service can be slow.
	TestMessages <-chan []Finding
}

// Examine examines the server that this process runs on. If this user can't access the working directory, it changes
// to the root directory.
func Examine(ctx context.Context, opts Options) Report {
	began := time.Now()
	if syscall.Access(".", 1) != nil {
		os.Chdir("/") // for example after su
	}
	testMessages := make(chan []Finding, 1)
	report := Report{TestMessages: testMessages}
	loaded, readErr := config.Load(opts.ConfigFile)
	if loaded.File.Path == "" && isMonitoringHost(Describe(loaded)) {
		testMessages <- nil
		report.Findings = monitoringFindings(ctx)
		return report
	}
	if loaded.File.Path == "" && system.HasService() {
		testMessages <- nil
		report.Findings = notSetUp()
		return report
	}
	s := Describe(loaded)
	if os.Geteuid() != 0 && hasNoAgent(s) {
		testMessages <- nil
		report.Findings = nothingHere()
		return report
	}
	s.Began = began
	if readErr != nil {
		report.Findings = unreadableConfig(loaded.File.Path, readErr)
		s.Broken = true
		s.Denied = errors.Is(readErr, fs.ErrPermission)
	} else {
		uid := s.User.UID
		if opts.ConfigFile != "" && os.Geteuid() != 0 { // a user's own draft
			uid = os.Geteuid()
		}
		loaded.CheckWriters(uid)
		s.Checks = loaded.Checks.Checks
		report.Findings, s.Broken = configFindings(s, loaded)
	}
	var targets []notifyconfig.Target
	var heartbeat delivery.URL
	if opts.Notify {
		heartbeat = loaded.HeartbeatURL
		targets = s.Targets
		s.Notify = s.OnEvent != "" || (len(targets) == 0 && heartbeat.IsZero())
	}
	go func(s Server) { // concurrently, because the checks are slow too
		testMessages <- tryURLs(ctx, s, targets, heartbeat)
	}(s)
	switch {
	case opts.ConfigFile == "":
		if s.Denied {
			s.Addr = cmp.Or(publishedAddr(s.ConfigFile), s.Addr)
			report.Findings = nil // see deniedConfig
		}
		disconnect, err := s.Connect()
		defer disconnect()
		report.KeyDenied = errors.Is(err, fs.ErrPermission)
		if s.Broken || len(loaded.Mistakes) > 0 {
			s.Mistakes = report.Findings
			report.Findings = nil
		}
		report.Findings = append(report.Findings, Look(ctx, s)...)
	case readErr == nil:
		if s.Notify { // only the test of the script may ask the agent
			connected := s
			disconnect, _ := connected.Connect()
			defer disconnect()
			s.Tester = connected.Tester
		}
		report.Findings = append(report.Findings, InspectFiles(ctx, s)...)
	}
	return report
}

// tryURLs tests each target, and the heartbeat URL if there is one.
func tryURLs(ctx context.Context, s Server, targets []notifyconfig.Target, heartbeat delivery.URL) (found []Finding) {
	if len(targets) == 0 && heartbeat.IsZero() {
		return nil
	}
	disconnect, _ := s.Connect() // without a key, the caveats say that this shell has sent the tests
	defer disconnect()
	report := func(sent channels.Sent, success, failure string) {
		switch {
		case sent.Error == "":
			found = append(found, Fine(success)...)
		case sent.Lack != nil:
			found = append(found, Fault(failure+sent.Error+". "+sent.Lack.Text, sent.Lack.Remedy, sent.Lack.Commands...)...)
		default:
			found = append(found, Fault(failure+sent.Error, "Check the URL and the connection to the service, and try again",
				"awa-agent notify test")...)
		}
	}
	server := s.ForChannels()
	all := server.TestEach(ctx, targets)
	for i, sent := range all {
		report(sent, targets[i].URL.String()+" (notify) accepted a test message: check that it arrived",
			"A test message through notify failed: ")
	}
	if !heartbeat.IsZero() {
		sent := server.TestHeartbeat(ctx, heartbeat)
		report(sent, heartbeat.String()+" (heartbeat_url) accepted a call", "A call of heartbeat_url failed: ")
		all = append(all, sent)
	}
	return append(found, Warnings(server.Caveats(all...))...)
}
