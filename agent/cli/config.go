package cli

import (
	"github.com/alecthomas/kong"

	"are-we-alive/agent/config"
)

// agentFiles makes a command read --data-dir and --key-file from the agent's configuration too, so that it uses the
// local agent's data and key.
type agentFiles struct{}

// BeforeResolve is called by kong.
func (agentFiles) BeforeResolve(ctx *kong.Context) error {
	return config.ResolveKeys(ctx, "data_dir", "key_file")
}
