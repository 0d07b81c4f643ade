package diagnosis

// captions has the causes whose usual words are too long for a chart.
var captions = map[Cause]string{
	NoAnswer:      "no answer",
	OnlyPing:      "answers only ping",
	NoNetwork:     "no route",
	AgentDown:     "agent not running",
	PortClosed:    "port closed",
	Hung:          "agent hung",
	NameUnknown:   "name unknown",
	NoNameServer:  "name lookup fails",
	Blocked:       "port blocked",
	RestartFailed: "restart failed",
	RebootOverdue: "reboot overdue",
	NoReport:      "stopped reporting",
	WrongKey:      "wrong key",
	OtherCluster:  "other cluster",
	LostData:      "agent lost its data",
}

// Caption returns the cause of an outage in up to four words, or "" if it has no such short form.
func (c Cause) Caption() string { return captions[c] }
