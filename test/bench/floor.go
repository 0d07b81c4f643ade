package main

import (
	"context"
	"errors"
	"io"
	"net"
	"os"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// tlsFloor returns the least that a warm check of a list can cost its caller: one write and one read on a kept TLS
// connection to each node. The nodes are its own, because those of a fleet may have no open files left.
func (b *bench) tlsFloor(ctx context.Context, nodes int) (all costs, err error) {
	identities, err := b.sharedKeys.identitiesOf(nodes)
	if err != nil {
		return nil, err
	}
	ring, err := trust.NewClient([]trust.Key{b.sharedKeys.key}, awa.RoleMember)
	if err != nil {
		return nil, err
	}
	others, err := startFakes(identities)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, others.stop()) }()
	list, err := longList(nodes, others.port)
	if err != nil {
		return nil, err
	}
	var conns []net.Conn
	for _, n := range list[1:] {
		plain, err := net.Dial("tcp", n.Addr())
		if err != nil {
			return nil, err
		}
		defer plain.Close()
		conn, err := ring.Secure(ctx, plain, n.Addr(), n.UID)
		if err != nil {
			return nil, err
		}
		conns = append(conns, conn)
	}
	for range warmTurns(nodes) {
		turn, err := writeAndRead(conns)
		if err != nil {
			return nil, err
		}
		all = append(all, turn)
	}
	return all, nil
}

// writeAndRead returns the processor time of one ping on each connection.
func writeAndRead(conns []net.Conn) (cost, error) {
	before, err := threadsTime(os.Getpid())
	if err != nil {
		return cost{}, err
	}
	for _, conn := range conns {
		if _, err := io.WriteString(conn, "GET /ping HTTP/1.1\r\nHost: node\r\n\r\n"); err != nil {
			return cost{}, err
		}
	}
	answer := make([]byte, 4096) // an answer is one TLS record
	for _, conn := range conns {
		if _, err := conn.Read(answer); err != nil {
			return cost{}, err
		}
	}
	after, err := threadsTime(os.Getpid())
	return cost{cpu: after - before}, err
}
