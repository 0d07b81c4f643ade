package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/goccy/go-json"
	bolt "go.etcd.io/bbolt"

	"are-we-alive/pkg/awa"
)

// address returns the address of node i on a long list.
func address(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 1, byte(i >> 8), byte(i)}) }

// indexOf is the inverse of address.
func indexOf(addr netip.Addr) int {
	bytes := addr.As4()
	return int(bytes[2])<<8 | int(bytes[3])
}

func nameOf(i int) string { return fmt.Sprintf("node%05d", i) }

func uidOf(i int) string { return fmt.Sprintf("%016x%016[1]x", i+1) }

// longList returns n nodes: the real agent on a free port, and others that share a port.
func longList(n int, port awa.Port) ([]awa.Node, error) {
	own, err := unusedPort()
	if err != nil {
		return nil, err
	}
	nodes := make([]awa.Node, n)
	for i := range nodes {
		nodes[i] = awa.Node{ID: uint64(i) + 1, Name: nameOf(i), Host: address(i).String(), Port: port, UID: uidOf(i)}
	}
	nodes[0].Host = "127.0.0.1"
	nodes[0].Port = own
	return nodes, nil
}

// writeList makes a data directory for the agent of the first node, which has no vote. It writes format 1 of awa.db,
// because every version reads that, and a release refuses the format that package store writes.
func writeList(dir string, nodes []awa.Node) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	db, err := bolt.Open(filepath.Join(dir, "awa.db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return db.Update(func(tx *bolt.Tx) error {
		for _, name := range []string{"nodes", "nodes_changes", "meta", "raft_log", "raft_stable", "sightings"} {
			if _, err := tx.CreateBucket([]byte(name)); err != nil {
				return err
			}
		}
		for _, n := range nodes {
			if err := putNode(tx, n); err != nil {
				return err
			}
		}
		return putMeta(tx, nodes)
	})
}

// putNode stores a node and the change that created it.
func putNode(tx *bolt.Tx, n awa.Node) error {
	data, err := json.Marshal(n)
	if err != nil {
		return err
	}
	change, err := json.Marshal(map[string]any{"action": awa.Create, "data": string(data), "index": n.ID, "term": 1})
	if err != nil {
		return err
	}
	n.Changed = n.ID
	node, err := json.Marshal(n)
	if err != nil {
		return err
	}
	key := binary.BigEndian.AppendUint64(nil, n.ID)
	return errors.Join(tx.Bucket([]byte("nodes")).Put(key, node), tx.Bucket([]byte("nodes_changes")).Put(key, change))
}

func putMeta(tx *bolt.Tx, nodes []awa.Node) error {
	values := map[string]string{
		"format":    "1",
		"uid":       nodes[0].UID,
		"cluster":   awa.NewUID(),
		"history":   awa.NewHistory(awa.History{}).String(),
		"epoch":     "1",
		"index":     fmt.Sprint(len(nodes)),
		"term":      "1",
		"next_node": fmt.Sprint(len(nodes) + 1),
	}
	for key, value := range values {
		if err := tx.Bucket([]byte("meta")).Put([]byte(key), []byte(value)); err != nil {
			return err
		}
	}
	return nil
}
