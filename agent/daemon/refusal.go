package daemon

import (
	"strings"

	"are-we-alive/pkg/awa"
)

// SetRefusal records which settings the agent can't use, or "" for none. The agent reports the text with
// awa.NotReloaded, also on the status page, so it must have no secrets.
func (d *Daemon) SetRefusal(text string) {
	d.refusal.Store(&text)
}

func (d *Daemon) lastRefusal() string {
	var all []string
	if text := d.refusal.Load(); text != nil && *text != "" {
		all = append(all, *text)
	}
	if d.lacksWeb.Load() {
		all = append(all, "the agent can't listen on the address in web, and needs a restart if you change it")
	}
	return awa.CleanText(strings.Join(all, "; "))
}

// notReloaded returns the awa.NotReloaded condition if a setting has a mistake, and otherwise zero.
func (d *Daemon) notReloaded() awa.Condition {
	refusal := d.lastRefusal()
	if refusal == "" {
		return awa.Condition{}
	}
	return awa.NotReloadedCondition(d.listedName(), refusal)
}
