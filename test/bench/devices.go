package main

import (
	"context"
	"fmt"
	"net"
	"strings"

	"are-we-alive/pkg/awa"
)

// devices are nodes without an agent, which all answer. They have host names, unless there are more than namedDevices.
type devices struct {
	first, count int
	port         awa.Port // 0 to watch them by ping
}

func (d devices) String() string {
	if d.port == 0 {
		return fmt.Sprint(d.count, " ping nodes")
	}
	return fmt.Sprint(d.count, " port nodes")
}

// addTo imports the devices into an agent's node list.
func (d devices) addTo(ctx context.Context, a *agentProcess) error {
	args := []string{"node", "import", "-", "--yes"}
	port := fmt.Sprint(",", d.port)
	if d.port == 0 {
		args = append(args, "--ping")
		port = ""
	}
	var list strings.Builder
	for i := d.first; i < d.first+d.count; i++ {
		host := device(i).name
		if d.count > namedDevices {
			host = device(i).ip.String()
		}
		fmt.Fprintf(&list, "device%d,%s%s\n", i, host, port)
	}
	_, err := a.command(ctx, strings.NewReader(list.String()), args...)
	return err
}

// openPort opens a port on all devices. It closes each connection at once.
func openPort() (net.Listener, error) {
	ln, err := net.Listen("tcp", ":0")
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	return ln, nil
}
