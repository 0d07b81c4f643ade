package main

import (
	"errors"
	"fmt"
	"io/fs"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
)

// cachingClient is a client that saves the agents' addresses when it is closed.
type cachingClient struct {
	*api.Client
	cache *addressCache
}

// Close closes the client.
func (c cachingClient) Close() {
	c.cache.save()
	c.Client.Close()
	c.cache.names.Close()
}

// connect makes the client that cfg asks for.
func connect(cfg config) (fetcher, error) {
	path, err := conf.FindKey(cfg.keyFile, cfg.keyFiles...)
	if err != nil {
		return nil, err
	}
	clientConfig := api.ClientConfig{BriefStatus: true, Redial: true}
	if path != "" {
		ring, err := readKeys(path)
		if err != nil {
			return nil, err
		}
		clientConfig.Secure = ring.Secure
	}
	cache := loadAddressCache(cfg.agents)
	clientConfig.Names = cache.names
	return cachingClient{api.NewClient(clientConfig), cache}, nil
}

// readKeys reads a key file. Its errors have the remedies for users of check_awa.
func readKeys(path string) (*trust.Keyring, error) {
	keys, err := trust.ReadFile(path, false)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("key file %s: %w: give the user of check_awa a check key that it owns "+
			"(awa-agent key new-check)", path, fs.ErrPermission)
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("key file %s: %w: derive a check key on a server (awa-agent key new-check) and copy it here",
			path, fs.ErrNotExist)
	case err != nil:
		return nil, err
	}
	return trust.NewClient(keys, awa.RoleCheck)
}
