//go:build system

package upgrade

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// TestImport_addressColumns imports random tables with a release, and again with today's program.
func TestImport_addressColumns(t *testing.T) {
	t.Parallel()
	forCommits(t, releases.Since("bbdfedb"), func(t *testing.T, commit string) {
		a := startAlone(t, commit, "")
		agent, _ := programs(t, commit)
		node := func(args ...string) program.Result {
			return run(t, agent, slices.Concat([]string{"node"}, args, []string{"--agent", a.Addr(), "--key-file="})...)
		}
		list := func() program.Result { return node("list", "-o", "json") }
		hosts := func() map[string]string {
			var nodes []struct{ Name, Host string }
			testaid.NoError(t, json.Unmarshal([]byte(list().Out), &nodes))
			byName := map[string]string{}
			for _, n := range nodes {
				byName[n.Name] = n.Host
			}
			return byName
		}
		_, port := unusedAddr(t)
		dir, seeds := t.TempDir(), min(testaid.Seeds(t, 20), 250)
		importTable := func(seed int) program.Result {
			table, _ := randomTable(seed)
			file := filepath.Join(dir, fmt.Sprint(seed, ".csv"))
			write(t, file, table)
			return node("import", "--yes", "--prune", "--port", port, file)
		}
		awaitList(t, list)
		for seed := range seeds {
			importTable(seed) // the older builds refuse some tables
		}
		before := hosts()

		agent, _ = programs(t, today)
		upgradeAlone(t, a)
		awaitList(t, list)
		kept := 0
		for seed := range seeds {
			table, rows := randomTable(seed)
			r := importTable(seed)
			after := hosts()
			for _, addresses := range rows {
				watchers := 0
				for _, host := range after {
					if slices.Contains(addresses, host) {
						watchers++
					}
				}
				if watchers != 1 {
					t.Fatalf("%d nodes watch %q of\n%s%s%s", watchers, addresses, table, r.Out, r.Errors)
				}
			}
			for name, host := range before {
				if !slices.Contains(slices.Concat(rows...), host) || strings.HasPrefix(name, hypervisors) {
					continue
				}
				kept++
				if after[name] != host {
					t.Fatalf("%s moved from %s to %q with\n%s%s", name, host, after[name], table, r.Out)
				}
			}
		}
		if kept == 0 {
			t.Error("the release listed no node at its address")
		}
	})
}

// hypervisors is how the addresses of the hypervisors in a random table begin.
const hypervisors = "127.255."

// randomTable returns a CSV file with several partly empty address columns, and the addresses of each row's server.
func randomTable(seed int) (table string, rows [][]string) {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	titles := []string{"IP Address", "Management IP", "Primary IP", "Public IP", "Private IP", "Address", "Service IP"}
	random.Shuffle(len(titles), reflect.Swapper(titles))
	titles = titles[:2+random.IntN(3)]
	hasHypervisor := random.IntN(3) == 0
	table = "Name," + strings.Join(titles, ",")
	if hasHypervisor {
		table += ",Host"
	}
	for row := range 6 {
		names := []string{fmt.Sprintf("s%d-%d.invalid", seed, row), fmt.Sprintf("Switch %d %d", seed, row), ""}
		table += "\n" + names[random.IntN(len(names))]
		var addresses []string
		filled := random.IntN(len(titles))
		for column := range titles {
			table += ","
			if column == filled || random.IntN(2) == 0 {
				address := fmt.Sprintf("127.%d.%d.%d", 1+seed, 200+column, 1+row)
				addresses = append(addresses, address)
				table += address
			}
		}
		if hasHypervisor {
			table += fmt.Sprint(",", hypervisors, seed, ".1")
		}
		rows = append(rows, addresses)
	}
	return table + "\n", rows
}
