//go:build system

package faults

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// asideFile is a set-aside file.
type asideFile struct {
	After   struct{ Digest awa.Digest }
	Why     string
	Changes []awa.Change

	name string // with its agent
}

// collectSetAside reads the agents' set-aside files and removes them, as an administrator would.
// Otherwise SET_ASIDE would hide every false OK.
func (c *chaos) collectSetAside(agents ...*agent) {
	c.t.Helper()
	for _, a := range agents {
		paths, err := filepath.Glob(filepath.Join(a.data(), "set-aside-*.json"))
		testaid.NoError(c.t, err)
		for _, path := range paths {
			file := asideFile{name: a.name + "'s " + filepath.Base(path)}
			text, err := os.ReadFile(path)
			testaid.NoError(c.t, err)
			testaid.NoError(c.t, json.Unmarshal(text, &file))
			testaid.NoError(c.t, os.Remove(path))
			c.logStep("%s has %d changes: %s", file.name, len(file.Changes), file.Why)
			c.files = append(c.files, file)
		}
	}
}

// account judges every edit by the final list and the set-aside files, and logs the counts by reason:
//
//   - An acknowledged edit is on the list, once, and was never set aside, unless the ledger has a reason.
//   - An acknowledged edit that is not on the list is in a file, unless the test rolled back all disks that had it.
//     The same holds for every list that an agent was seen with.
//   - A refused edit is neither on the list nor in a file.
func (c *chaos) account(final awa.ChangeSet) {
	c.t.Helper()
	c.collectSetAside(c.agents...)
	c.checkNumbers(final)
	found := locate(final, c.files)
	counts := map[reason]int{}
	for _, e := range c.edits {
		why := c.explain(e, found)
		counts[why]++
		if why.isFault() && counts[why] <= examplesMost {
			c.t.Errorf("%s: %v %s", why, e, found.files[e.Key])
		}
	}
	for at, seen := range c.seen {
		if found.digests[at.Digest] || c.onlyOnLostDisks(at.State, span{seen.at, seen.at}) {
			continue
		}
		counts[listVanished]++
		if counts[listVanished] <= examplesMost {
			c.t.Errorf("%s: %s had %v at %s", listVanished, seen.agent.name, at, seen.at.Format(clockFormat))
		}
	}
	var table strings.Builder
	for _, why := range slices.Sorted(maps.Keys(counts)) {
		fmt.Fprintf(&table, "\n%7d %s", counts[why], why)
	}
	c.t.Logf("%d edits were sent. The list has %d changes, and there were %d set-aside files.%s", len(c.edits),
		len(final.Changes), len(c.files), &table)
}

// examplesMost is how many violations of one kind are logged.
const examplesMost = 5

// checkNumbers checks that a list has no gap, and no edit twice.
func (c *chaos) checkNumbers(list awa.ChangeSet) {
	c.t.Helper()
	made := map[string]bool{}
	for i, change := range list.Changes {
		if change.ID != uint64(i)+1 {
			c.t.Errorf("change %d is at place %d", change.ID, i+1)
		}
		if change.Key != "" && made[change.Key] {
			c.t.Errorf("the edit %s was made twice", change.Key)
		}
		made[change.Key] = true
	}
}

// whereabouts records where each edit ended up, by key.
type whereabouts struct {
	listed  map[string]bool
	files   map[string]string   // the name of a set-aside file with the edit
	digests map[awa.Digest]bool // every state of the final list and of the files
}

// locate indexes the final list and the set-aside files. An edit that was repeated can have been made on both sides of
// a conflict. If the list has one copy, a different copy in a file doesn't count.
func locate(final awa.ChangeSet, files []asideFile) whereabouts {
	at := awa.FirstDigest(final.Cluster)
	found := whereabouts{listed: map[string]bool{}, files: map[string]string{}, digests: map[awa.Digest]bool{at: true}}
	for _, change := range final.Changes {
		at = at.Next(change)
		found.digests[at] = true
		found.listed[change.Key] = true
	}
	onFinalList := maps.Clone(found.digests)
	for _, file := range files {
		at = file.After.Digest
		for _, change := range file.Changes {
			at = at.Next(change)
			found.digests[at] = true
			if !found.listed[change.Key] || onFinalList[at] {
				found.files[change.Key] = file.name
			}
		}
	}
	return found
}
