package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/daemon"

	"are-we-alive/pkg/backoff"
)

// errNoName says that this machine has no name yet, under which others could know it. Cloud images and machines that
// get their names by DHCP may boot as localhost.
var errNoName = errors.New("this server has no host name yet")

// isName reports whether a machine's name is its own.
func isName(host string) bool {
	first, _, _ := strings.Cut(host, ".")
	return host != "" && host != "(none)" && !strings.EqualFold(first, "localhost")
}

// notifyWaiting tells systemd what the agent waits for before it starts. Without systemd it does nothing.
func notifyWaiting(status string) {
	systemd.SdNotify(false, systemd.SdNotifyReady+"\n"+systemd.SdNotifyWatchdog+"\nSTATUS="+status)
}

// nameEvery is how often awaitName looks.
const nameEvery = time.Second

// awaitName waits until this machine has a name, and reports false when ctx ends before. Meanwhile systemd takes the
// agent for started, and does not end it.
func awaitName(ctx context.Context, log *slog.Logger) bool {
	log.Warn("this server has no host name yet, and joins when it has one",
		"remedy", "hostnamectl set-hostname NAME")
	for {
		if host, err := os.Hostname(); err == nil && isName(host) {
			log.Info("this server has a host name now", "name", host)
			return true
		}
		notifyWaiting("waiting for a host name: hostnamectl set-hostname NAME")
		if backoff.Wait(ctx, nameEvery) != nil {
			return false
		}
	}
}
