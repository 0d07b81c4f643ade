package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
)

// askFlags select the agents that a command asks, and its key.
type askFlags struct {
	keyFlag
	Agent []string `placeholder:"HOST[:PORT]" env:"AWA_AGENT" help:"${help_agent}"`
}

// target adds the output format to askFlags.
type target struct {
	askFlags
	Output string `short:"o" enum:"table,json" default:"table" help:"Form of the answer: table or json (${default})."`
}

// callTimeout bounds a command's call: an edit may wait for an election.
const callTimeout = 15 * time.Second

// open returns a client with the given role, and the addresses of the agents to ask.
func (f askFlags) open(role awa.Role) (*api.Client, []string, error) {
	usual, err := conf.DefaultClient()
	if err != nil && (len(f.Agent) == 0 || f.KeyFile == nil) {
		return nil, nil, usageError{err}
	}
	addrs, err := conf.ParseAgents(f.Agent, awa.DefaultPort)
	if err != nil {
		return nil, nil, usageError{fmt.Errorf("--agent: %w", err)}
	}
	if len(addrs) == 0 {
		if addrs, err = conf.ParseAgents(usual.Agents, awa.DefaultPort); err != nil {
			return nil, nil, usageError{err}
		}
	}
	if f.KeyFile == nil {
		f.KeyFile = usual.KeyFile
	}
	if f.KeyFile != nil {
		client, err := f.client(role)
		return client, addrs, err
	}
	path := keyPath(nil, usual.AgentKeyFile)
	if role == awa.RoleCheck && !canRead(path) {
		if i := slices.IndexFunc(conf.CheckKeyFiles(), canRead); i >= 0 {
			path = conf.CheckKeyFiles()[i]
		}
	}
	f.KeyFile = &path
	client, err := f.client(role)
	if role == awa.RoleCheck && errors.Is(err, fs.ErrPermission) {
		err = usageError{fmt.Errorf("key file %s: %w: %s", path, fs.ErrPermission, conf.GetKey())}
	}
	return client, addrs, err
}

// canRead reports whether this user can read a file.
func canRead(path string) bool {
	file, err := os.Open(path)
	if err == nil {
		file.Close()
	}
	return err == nil
}

// client returns a client with the given role. It uses the key file, if there is one.
func (f keyFlag) client(role awa.Role) (*api.Client, error) {
	keys, err := f.keys()
	if err != nil {
		return nil, err
	}
	client, err := clientOf(keys, role)
	if err != nil {
		return nil, usageError{fmt.Errorf("key file %s: %w", f.path(), err)}
	}
	return client, nil
}

// clientOf returns a client with the given role and keys. If keys is nil, the client uses plain HTTP.
func clientOf(keys []trust.Key, role awa.Role) (*api.Client, error) {
	if keys == nil {
		return api.NewClient(api.ClientConfig{}), nil
	}
	ring, err := trust.NewClient(keys, role)
	if err != nil {
		return nil, err
	}
	return api.NewClient(api.ClientConfig{Secure: ring.Secure}), nil
}

// asking is the work that a command does against one agent.
type asking func(ctx context.Context, c *api.Client, addr string) error

// read is like call, for requests that need only the check role. A cluster key works too.
func (f askFlags) read(ctx context.Context, do asking) error { return f.call(ctx, awa.RoleCheck, do) }

// call runs do, with a deadline, against the first reachable agent. An edit moves on to the next agent only if it was
// certainly not sent. The error names the agents that failed.
func (f askFlags) call(ctx context.Context, role awa.Role, do asking) error {
	c, addrs, err := f.open(role)
	if err != nil {
		return err
	}
	defer c.Close()
	var failed []string
	for _, addr := range addrs {
		err = callOne(ctx, c, role, addr, do)
		var unreached unreachedError
		if !errors.As(err, &unreached) || role != awa.RoleCheck && !unreached.unsent {
			return err
		}
		failed = append(failed, fmt.Sprintf("%s (%v)", addr, unreached.cause))
	}
	if len(addrs) == 1 {
		return err
	}
	return fmt.Errorf("none of the agents was reached: %s: are they running, and are their addresses right?",
		strings.Join(failed, ", "))
}

// unreachedError reports that an agent could not be reached.
type unreachedError struct {
	addr   string
	cause  error
	unsent bool // certainly nothing was changed
}

// Error implements error.
func (e unreachedError) Error() string {
	var ping *awa.PingError
	text := fmt.Sprintf("the agent at %s was not reached (%v)", e.addr, e.cause)
	if errors.As(e.cause, &ping) && ping.Stage == awa.StageTLS { // a TLS error already includes a remedy
		return text
	}
	return text + ": is it running, and is --agent right?"
}

// Unwrap returns the cause.
func (e unreachedError) Unwrap() error { return e.cause }

// callOne runs do against one agent, within callTimeout.
func callOne(ctx context.Context, c *api.Client, role awa.Role, addr string, do asking) error {
	bounded, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := do(bounded, c, addr)
	var ping *awa.PingError
	var unsent unsentError
	switch isUnsent := errors.As(err, &unsent); {
	case err != nil && ctx.Err() != nil && isUnsent:
		return errors.New("interrupted before the change was sent: nothing was changed")
	case err != nil && ctx.Err() != nil && role == awa.RoleCheck:
		return errors.New("interrupted before the agent answered")
	case err != nil && ctx.Err() != nil:
		return errors.New("interrupted before the agent answered: the change may have been made")
	case errors.As(err, &ping):
		return unreachedError{addr, err, isUnsent}
	}
	return err
}
