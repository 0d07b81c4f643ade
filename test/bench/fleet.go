package main

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/sync/errgroup"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// fleetConfig describes a fleet.
type fleetConfig struct {
	nodes int
	tls   bool
	port  awa.Port // of the other nodes; 0 for fakes that answer
	flags []string // for the agent
	sites int      // how many sites the nodes are spread over; 0 for none
	// prepare, if not nil, gets the agent's data directory before the agent starts.
	prepare func(dataDir string) error
}

func (c fleetConfig) String() string {
	if c.tls {
		return fmt.Sprintf("%d nodes, TLS", c.nodes)
	}
	return fmt.Sprintf("%d nodes, no TLS", c.nodes)
}

// fleet is an awa-agent process without a vote, and the other nodes of its long list.
type fleet struct {
	*agentProcess
	list  []awa.Node
	fakes *fakes // nil if the nodes don't answer
}

// startFleet returns as soon as the agent listens.
func (b *bench) startFleet(ctx context.Context, v version, cfg fleetConfig) (_ *fleet, err error) {
	f := &fleet{}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.stop())
		}
	}()
	var k *keys
	if cfg.tls {
		k = b.sharedKeys
	}
	if cfg.port == 0 {
		identities, err := k.identitiesOf(cfg.nodes)
		if err != nil {
			return nil, err
		}
		f.fakes, err = startFakes(identities)
		if err != nil {
			return nil, err
		}
		cfg.port = f.fakes.port
	}
	f.list, err = longList(cfg.nodes, cfg.port)
	if err != nil {
		return nil, err
	}
	if cfg.sites > 0 {
		for i := range f.list {
			f.list[i].Labels = map[string]string{"site": fmt.Sprint("site", i%cfg.sites)}
		}
	}
	dir, err := os.MkdirTemp(b.dir, "fleet")
	if err != nil {
		return nil, err
	}
	own := f.list[0]
	if err := writeList(filepath.Join(dir, own.Name), f.list); err != nil {
		return nil, err
	}
	if cfg.prepare != nil {
		if err := cfg.prepare(filepath.Join(dir, own.Name)); err != nil {
			return nil, err
		}
	}
	f.agentProcess, err = v.start(ctx, dir, own.Name, k, append([]string{"--listen", own.Addr()}, cfg.flags...)...)
	return f, err
}

func (f *fleet) stop() (err error) {
	if f.agentProcess != nil {
		err = f.agentProcess.stop()
	}
	if f.fakes != nil {
		err = errors.Join(err, f.fakes.stop())
	}
	return err
}

// checkFleet is like check, and also counts the connections that the agent opens.
func (f *fleet) checkFleet(ctx context.Context, args ...string) (checkResult, error) {
	before, err := f.fakes.accepted()
	if err != nil {
		return checkResult{}, err
	}
	result, err := f.check(ctx, args...)
	if err != nil {
		return checkResult{}, err
	}
	after, err := f.fakes.accepted()
	result.opened = after - before
	return result, err
}

// warmUp checks until all nodes are online over connections that the agent has kept.
func (f *fleet) warmUp(ctx context.Context) (err error) {
	const tries = 20
	var last checkResult
	for range tries {
		last, err = f.checkFleet(ctx, patient)
		if err != nil {
			return err
		}
		if last.online == len(f.list) && last.opened < len(f.list)/10 {
			return nil
		}
	}
	return fmt.Errorf("%s is not warm after %d checks: the last opened %d connections and said %s", f.version.name, tries,
		last.opened, last.text)
}

// identitiesOf returns the identities of the first n nodes of a long list, or nil without keys. It keeps them, because
// making 10,000 takes seconds.
func (k *keys) identitiesOf(n int) ([]identity, error) {
	if k == nil {
		return nil, nil
	}
	if n <= len(k.identities) {
		return k.identities[:n], nil
	}
	identities := make([]identity, n)
	var minting errgroup.Group
	minting.SetLimit(runtime.NumCPU())
	for i := copy(identities, k.identities); i < n; i++ {
		minting.Go(func() error {
			ring, err := trust.NewAgent([]trust.Key{k.key}, uidOf(i), nameOf(i))
			if err != nil {
				return err
			}
			own, err := ring.Client(trust.Target{}).GetClientCertificate(nil) // an agent has one for both roles
			if err != nil {
				return err
			}
			identities[i] = identity{Certificate: own.Certificate[0], Key: own.PrivateKey.(ed25519.PrivateKey)}
			return nil
		})
	}
	if err := minting.Wait(); err != nil {
		return nil, err
	}
	k.identities = identities
	return identities, nil
}
