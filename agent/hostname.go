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

// errNoName means that this server has no usable host name yet. Cloud images and servers that get their name from DHCP
// may boot as localhost.
var errNoName = errors.New("this server has no host name yet")

// isName reports whether host is a real host name rather than a placeholder such as localhost.
func isName(host string) bool {
	first, _, _ := strings.Cut(host, ".")
	return host != "" && host != "(none)" && !strings.EqualFold(first, "localhost")
}

// notifyWaiting reports the agent to systemd as ready and alive, with the given status. Without systemd it does
// nothing.
func notifyWaiting(status string) {
	systemd.SdNotify(false, systemd.SdNotifyReady+"\n"+systemd.SdNotifyWatchdog+"\nSTATUS="+status)
}

// nameEvery is the polling interval of awaitName.
const nameEvery = time.Second

// awaitName waits until this server has a host name. It returns false if ctx ends first. While it waits, it reports the
// agent as started, so that systemd does not kill it.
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
