package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
)

// remembering is a client that saves the agents' addresses when it is closed.
type remembering struct {
	*api.Client
	memory *memory
}

// Close closes the client.
func (r remembering) Close() {
	r.memory.keep()
	r.Client.Close()
	r.memory.names.Close()
}

// connect makes the client that cfg asks for.
func connect(cfg config) (fetcher, error) {
	keys, err := findKeys(cfg.keyFile, cfg.keyFiles, trust.ReadFile)
	if err != nil {
		return nil, err
	}
	m := recall(cfg.agents)
	asks := api.ClientConfig{Names: m.names}
	if keys != nil {
		ring, err := trust.NewClient(keys, awa.RoleCheck)
		if err != nil {
			return nil, err
		}
		asks.Secure = ring.Secure
	}
	return remembering{api.NewClient(asks), m}, nil
}

// findKeys reads the named key file, or otherwise the first usual file that exists. It returns no keys if the name is
// "" or no file exists. It skips an unreadable file if a later one is readable, because a monitoring host that is also
// a server has both. If none is readable it fails, because agents with a key only answer clients with a key.
func findKeys(named *string, usual []string, read func(string, bool) ([]trust.Key, error)) ([]trust.Key, error) {
	if named != nil {
		if *named == "" {
			return nil, nil
		}
		keys, err := read(*named, false)
		return keys, withRemedy(*named, err)
	}
	var denied error
	for _, path := range usual {
		switch keys, err := read(path, false); {
		case errors.Is(err, fs.ErrPermission):
			denied = cmp.Or(denied, fmt.Errorf("key file %s: %w: %s", path, fs.ErrPermission, conf.GetKey()))
		case !errors.Is(err, fs.ErrNotExist):
			return keys, err
		}
	}
	return nil, denied
}

// withRemedy adds a remedy for check_awa users to the error of a named key file.
func withRemedy(path string, err error) error {
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("key file %s: %w: give the user of check_awa a check key that it owns (awa-agent key check)",
			path, fs.ErrPermission)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("key file %s: %w: derive a check key on a server (awa-agent key check) and copy it here",
			path, fs.ErrNotExist)
	}
	return err
}
