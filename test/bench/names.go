package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
)

// The numbers of hosts that have a name.
const (
	namedClusters = 2
	namedServers  = 250
	namedDevices  = 1000
)

// nameServer is a dnsmasq that answers for the servers and the devices.
type nameServer struct {
	helper
	log string
}

func startNameServer(ctx context.Context, dir string) (*nameServer, error) {
	var records bytes.Buffer
	add := func(h host) { fmt.Fprintln(&records, h.ip, h.name) }
	for i := range namedClusters * namedServers {
		add(server(i/namedServers, i%namedServers))
	}
	for i := range namedDevices {
		add(device(i))
	}
	hosts := filepath.Join(dir, "hosts")
	if err := os.WriteFile(hosts, records.Bytes(), 0o600); err != nil {
		return nil, err
	}
	log := filepath.Join(dir, "queries")
	dnsmasq, err := startHelper("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
		"--addn-hosts="+hosts, "--local=/test/", "--local-ttl=3600", "--log-queries", "--log-facility="+log)
	if err != nil {
		return nil, err
	}
	err = waitUntil(ctx, time.Minute, "the name server", func() bool {
		_, err := net.DefaultResolver.LookupHost(ctx, device(0).name)
		return err == nil
	})
	if err != nil {
		dnsmasq.stop()
		return nil, err
	}
	return &nameServer{helper: dnsmasq, log: log}, nil
}

// queries returns how many queries have arrived so far.
func (s *nameServer) queries() (int, error) {
	log, err := os.ReadFile(s.log)
	return bytes.Count(log, []byte(" query[")), err
}
