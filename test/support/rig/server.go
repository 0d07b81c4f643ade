package rig

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

// Server is an agent that takes all its settings from a file, as in production.
type Server struct {
	*Agent
	Settings map[string]any
}

// NewServer prepares an agent. The settings in more override the defaults.
func NewServer(t *testing.T, name string, more map[string]any) Server {
	t.Helper()
	p := Server{NewAgent(t, name), nil}
	at := testaid.FreeAddr(t)
	p.SetAddr(at)
	p.Settings = map[string]any{"my_name": name, "my_host": "127.0.0.1", "my_port": p.Port(), "listen": "127.0.0.1",
		"data_dir": p.Data(), "watch": "200ms", "log_format": "json"}
	maps.Copy(p.Settings, more)
	p.Configure()
	return p
}

// Configure writes the settings.
func (p Server) Configure() {
	p.T.Helper()
	text, err := json.MarshalIndent(p.Settings, "", "  ")
	testaid.NoError(p.T, err)
	Write(p.T, filepath.Join(p.Dir, "cluster_info.json"), string(text))
}

// StartFromFile starts the agent with its file.
func (p Server) StartFromFile() {
	p.T.Helper()
	p.Spawn([]string{"run"}, nil)
	p.AwaitListening()
}

// Reload makes the agent reread its file.
func (p Server) Reload() { p.Signal(syscall.SIGHUP) }
