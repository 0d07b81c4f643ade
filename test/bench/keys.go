package main

import (
	"errors"
	"path/filepath"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// keys holds a cluster's key files. It is nil for a cluster without a key.
type keys struct {
	key            trust.Key
	cluster, check string     // files
	identities     []identity // see identitiesOf
}

// newKeys makes a cluster's keys in a directory.
func newKeys(dir string) (*keys, error) {
	k := &keys{key: trust.NewKey(), cluster: filepath.Join(dir, "cluster.key"), check: filepath.Join(dir, "check.key")}
	return k, errors.Join(trust.WriteFile(k.cluster, k.key), trust.WriteFile(k.check, k.key.Check()))
}

// file is the agents' key file, "" for none.
func (k *keys) file() string {
	if k == nil {
		return ""
	}
	return k.cluster
}

// checkFile is the key file of check_awa, "" for none.
func (k *keys) checkFile() string {
	if k == nil {
		return ""
	}
	return k.check
}

// ring returns a fresh member keyring that has seen no peers.
func (k *keys) ring() (*trust.Keyring, error) {
	return trust.NewClient([]trust.Key{k.key}, awa.RoleMember)
}

// client makes a client with these keys.
func (k *keys) client(cfg api.ClientConfig) (*api.Client, error) {
	if k == nil {
		return api.NewClient(cfg), nil
	}
	ring, err := k.ring()
	if err != nil {
		return nil, err
	}
	cfg.Secure = ring.Secure
	return api.NewClient(cfg), nil
}
