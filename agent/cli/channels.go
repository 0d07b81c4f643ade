package cli

import (
	"are-we-alive/agent/admin/doctor"
	"are-we-alive/agent/daemon"
	"are-we-alive/agent/notify/delivery"
)

// channelsOf returns the notification channels of a configuration.
func channelsOf(c daemon.Config) (all []doctor.Channel) {
	for _, t := range c.Notify {
		all = append(all, doctor.Channel{ID: t.URL.ID(), Key: doctor.NotifyKey, Name: t.URL.String()})
	}
	if c.OnEvent != "" {
		all = append(all, doctor.Channel{ID: delivery.ScriptID(c.OnEvent), Key: doctor.OnEventKey, Name: c.OnEvent})
	}
	if !c.Heartbeat.IsZero() {
		all = append(all, doctor.Channel{ID: c.Heartbeat.ID(), Key: doctor.HeartbeatKey, Name: c.Heartbeat.String()})
	}
	return all
}
