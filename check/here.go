package main

import (
	"strings"

	"are-we-alive/pkg/conf"
)

// commandHere returns an advised command for the agent of the working directory, which has no journal and whose
// programs are often not in PATH.
func commandHere(command string) string {
	if strings.HasPrefix(command, "journalctl -u awa-agent") {
		return conf.ShowHereLog
	}
	return conf.Pastable(strings.TrimPrefix(command, "sudo "))
}
