// The program trust gives a new cluster its keys, as a tool that sets up servers would:
//
//	trust DIR
//
// DIR/cluster.key is for the servers, DIR/check.key for monitoring hosts, and DIR/prometheus has a certificate.
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: trust DIR")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "trust:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	key := trust.NewKey()
	file := filepath.Join(dir, "cluster.key")
	err := errors.Join(trust.WriteFile(file, key), trust.WriteFile(filepath.Join(dir, "check.key"), key.Check()))
	if err != nil {
		return err
	}
	keys, err := trust.ReadFile(file, false)
	if err != nil {
		return err
	}
	fmt.Printf("key %s has the role %s\n", keys[0].ID(), keys[0].Role())
	return trust.Export(filepath.Join(dir, "prometheus"), keys, awa.RoleCheck)
}
