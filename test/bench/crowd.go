package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// crowd is a cluster of awa-agent processes with TLS and a chat channel. Each has a server of its own.
type crowd struct {
	idleCluster
	b   *bench
	dir string

	mu       sync.Mutex
	messages []string // the first lines of what the channel has got
}

// withCrowd starts n agents one by one, and calls measure when they have settled.
func (b *bench) withCrowd(ctx context.Context, n int, measure func(*crowd) error) (err error) {
	if n < 1 || n > namedServers {
		return fmt.Errorf("%d agents are not possible: use 1 to %d", n, namedServers)
	}
	c := &crowd{b: b}
	c.dir, err = os.MkdirTemp(b.dir, "crowd")
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", router+":0")
	if err != nil {
		return err
	}
	chat := &http.Server{Handler: c}
	defer chat.Close()
	go chat.Serve(ln) // until it is closed
	config := fmt.Sprintf(`{"notify": "generic+http://%s/chat"}`, ln.Addr())
	if err := os.WriteFile(c.configFile(), []byte(config), 0o600); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	for range n {
		if err := errors.Join(c.add(ctx), sleep(ctx, 500*time.Millisecond)); err != nil {
			return err
		}
	}
	if err := c.awaitRoles(ctx); err != nil {
		return err
	}
	if err := sleep(ctx, 2*awa.DefaultWatch); err != nil { // until all have their connections
		return err
	}
	b.note("%d agents, share of one core for all of them", n)
	return measure(c)
}

func (c *crowd) configFile() string { return filepath.Join(c.dir, "config.json") }

// add starts the next agent, with the data that it had before.
func (c *crowd) add(ctx context.Context) error {
	v, err := c.b.current()
	if err != nil {
		return err
	}
	i := len(c.agents)
	s := server(0, i)
	join := "--join=" + server(0, 0).ip.String()
	if i == 0 {
		join = "--first"
	}
	a, err := v.startIn(ctx, s.wrapper(), c.dir, nameOf(i), c.b.sharedKeys, join, "--config", c.configFile(),
		"--my-host", s.ip.String(), "--listen", awa.Addr(s.ip.String(), awa.DefaultPort))
	if err == nil {
		c.agents = append(c.agents, a)
	}
	return err
}

// ServeHTTP receives a message.
func (c *crowd) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // a part of it counts too
	line, _, _ := strings.Cut(string(body), "\n")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.messages = append(c.messages, line)
}

// reportShare watches the agents for d. It reports and returns their processor time, in percent of one core.
func (c *crowd) reportShare(ctx context.Context, when string, d time.Duration) (sum float64, err error) {
	rates, err := ratesOf(ctx, c.pids(), d)
	if err != nil {
		return 0, err
	}
	for _, r := range rates {
		sum += r.core
	}
	c.b.figure("  "+when, fmt.Sprintf("%.0f %%", sum))
	return sum, nil
}

// reportEnd reports whether all agents are online, and what people were told.
func (c *crowd) reportEnd(ctx context.Context, wantMessages int) {
	err := c.checkOnline(ctx)
	c.b.judged("  all are online", fmt.Sprint(err == nil), "true", err == nil)
	if err != nil {
		c.b.note("    %v", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.b.judged("  messages", fmt.Sprint(len(c.messages)), fmt.Sprint(wantMessages), len(c.messages) == wantMessages)
	for _, line := range c.messages {
		c.b.note("    %.200s", line)
	}
}

func (c *crowd) checkOnline(ctx context.Context) error {
	client, err := c.b.sharedKeys.client(api.ClientConfig{})
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	status, err := client.ClusterStatus(ctx, c.agents[0].addr, false)
	if err != nil {
		return err
	}
	return checkOnline(status.Nodes, len(c.agents))
}
