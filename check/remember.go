package main

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
)

// The address at which an agent answered is cached between checks and tried in parallel with the DNS lookup, so that a
// dead name server does not block a check. The agent at a cached address must still have the key. The file is optional.

const (
	// rememberedFile is the file in the user's cache directory.
	rememberedFile = "are-we-alive/addresses.json"
	// maxRemembered is the size limit of the file, in bytes.
	maxRemembered = 64 << 10
	// rememberWithin limits a read or write, so that a home directory on a dead file server does not delay a check.
	rememberWithin = 100 * time.Millisecond
)

// memory caches the addresses of the agents' host names.
type memory struct {
	names *api.Names
	path  string
	hosts []string          // agents' hosts that are DNS names
	known map[string]string // addresses by name, as read from the file; nil if the file is not used
}

// recall loads the cached addresses of the agents that are given by name. If there are none, it reads no file.
func recall(agents []string) *memory {
	m := &memory{names: api.NewNames(nil)}
	for _, addr := range agents {
		host, _, err := awa.ParseAddr(addr, awa.DefaultPort)
		if _, notIP := netip.ParseAddr(host); err == nil && notIP != nil && !strings.EqualFold(host, "localhost") {
			m.hosts = append(m.hosts, host)
		}
	}
	if folder, err := os.UserCacheDir(); err == nil && len(m.hosts) > 0 {
		m.path = filepath.Join(folder, rememberedFile)
		m.known = within(context.Background(), rememberWithin, nil, m.read)
	}
	for _, host := range m.hosts {
		if addr, err := netip.ParseAddr(m.known[host]); err == nil {
			m.names.Remember(host, addr.String())
		}
	}
	return m
}

// read returns the addresses in the file. A file that can't be used counts as empty.
func (m *memory) read() (known map[string]string) {
	b, err := awa.ReadFile(m.path, maxRemembered, nil)
	if err != nil || json.Unmarshal(b, &known) != nil || known == nil {
		return map[string]string{}
	}
	return known
}

// keep saves the addresses that answered, if any has changed. It ignores errors: the next check looks the name up.
func (m *memory) keep() {
	changed := false
	for _, host := range m.hosts {
		if addr := m.names.Answered(host); m.known != nil && addr != "" && addr != m.known[host] {
			m.known[host], changed = addr, true
		}
	}
	if b, err := json.Marshal(m.known); changed && err == nil && len(b) <= maxRemembered {
		within(context.Background(), rememberWithin, nil, func() error { return replaceFile(m.path, b) })
	}
}

// replaceFile replaces a file in one step, because other checks may be reading it.
func replaceFile(path string, b []byte) error {
	os.MkdirAll(filepath.Dir(path), 0o700) // if it fails, so does CreateTemp
	f, err := os.CreateTemp(filepath.Dir(path), "addresses-*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(b)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
