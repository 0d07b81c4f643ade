// Awa-agent is the agent that runs on every server of a cluster. It also sets up servers and edits the node list.
package main

import (
	"os"

	"are-we-alive/agent/cli"
)

func main() { os.Exit(cli.Main()) }
