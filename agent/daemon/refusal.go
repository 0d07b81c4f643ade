package daemon

import "are-we-alive/pkg/awa"

// SetRefusal records why the last reload was refused, or "" if it wasn't. The agent reports the text with
// awa.NotReloaded, also on the status page, so it must have no secrets.
func (d *Daemon) SetRefusal(text string) {
	text = awa.CleanText(text)
	d.refusal.Store(&text)
}

func (d *Daemon) lastRefusal() string {
	if text := d.refusal.Load(); text != nil {
		return *text
	}
	return ""
}

// notReloaded returns the awa.NotReloaded condition if the last reload was refused, and otherwise zero.
func (d *Daemon) notReloaded() awa.Condition {
	refusal := d.lastRefusal()
	if refusal == "" {
		return awa.Condition{}
	}
	return awa.NotReloadedCondition(d.listedName(), refusal)
}
