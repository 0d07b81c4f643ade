package main

import (
	"net"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/report"
)

// staleAddressAdvice names the check.json whose only agent is on loopback and refuses connections. That file doesn't
// follow the agent's configuration. The result is "" in other cases, and if the output has no room for advice.
func (p printer) staleAddressAdvice(r report.Result) string {
	isDetailed := p.format.Name == report.DefaultFormat().Name && (p.options.Verbose > 0 || p.options.Problems)
	showsAdvice := isDetailed || p.format.Name == tableFormat().Name
	if !showsAdvice || p.agentsFile == "" || r.Status != nil || len(r.Failures) != 1 {
		return ""
	}
	host, _, _ := net.SplitHostPort(r.Failures[0].Agent)
	if !diagnosis.IsLoopbackHost(host) || awa.CauseOf(r.Failures[0].Err) != awa.CauseRefused {
		return ""
	}
	return "Start the agent. If it runs, its my_port or listen may have changed:\ncorrect agents in " + p.agentsFile + "\n"
}
