package awatest

import (
	"os"
	"path/filepath"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// setUpKey writes the cluster's key file, if it has a key, and creates the client's keyring.
func (c *Cluster) setUpKey(folder string) {
	c.t.Helper()
	if len(c.opts.keys) == 0 {
		return
	}
	c.file = filepath.Join(folder, "cluster.key")
	c.writeKeys(c.opts.keys)
	var err error
	if c.keys, err = trust.NewClient(c.opts.keys, awa.RoleMember); err != nil {
		c.t.Fatal(err)
	}
}

func (c *Cluster) writeKeys(keys []trust.Key) {
	c.t.Helper()
	text := ""
	for _, k := range keys {
		text += k.Line() + "\n"
	}
	if err := os.WriteFile(c.file, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// clientConfig returns the configuration of a client that is not an agent.
func (c *Cluster) clientConfig() api.ClientConfig {
	cfg := api.ClientConfig{Dial: c.net.dialer(outside)}
	if c.keys != nil {
		cfg.Secure = c.keys.Secure
	}
	return cfg
}

// KeyFile returns the path of the cluster's key file, or "" if it has no key.
func (c *Cluster) KeyFile() string { return c.file }

// SetKeys rewrites the key file. The running agents reload it one at a time, as in a real rotation,
// and then the client does.
func (c *Cluster) SetKeys(keys ...trust.Key) {
	c.t.Helper()
	c.writeKeys(keys)
	for _, i := range c.Running() {
		if err := c.agent(i).daemon.Reload(); err != nil {
			c.t.Fatalf("agent %d: %v", i, err)
		}
	}
	if err := c.keys.SetKeys(keys); err != nil {
		c.t.Fatal(err)
	}
	c.client.CloseIdle()
}
