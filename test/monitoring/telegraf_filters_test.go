//go:build system

package monitoring

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// The commands of each file print all documented measurements, and exactly one input stores each.
func TestTelegraf_storesEveryMeasurement(t *testing.T) {
	t.Parallel()
	a := rig.NewCluster(t, 3).Agents[0]
	setSites(a)
	a.SetConfig(`{"checks": {"fine": "true"}, "misspelled": 1}`) // for awa_check and awa_health
	a.Signal(syscall.SIGHUP)
	want := map[string]int{}
	reference := rig.FileText(t, "../../docs/reference/fields.md")
	for _, found := range regexp.MustCompile("(?m)^### `(awa_\\w+)`$").FindAllStringSubmatch(reference, -1) {
		want[found[1]] = 1
	}
	for _, file := range []string{"check_awa-influx.conf", "check_awa-influx-before-1.39.conf"} {
		inputs := strings.Split(rig.FileText(t, "../../packaging/telegraf/"+file), "[[inputs.exec]]")[1:]
		testaid.Await(t, 30*time.Second, func() error {
			got := map[string]int{}
			for _, input := range inputs {
				for _, name := range storedBy(t, a, input) {
					got[name]++
				}
			}
			if len(want) == 0 || !maps.Equal(got, want) {
				return fmt.Errorf("%s stores the measurements %v times, want %v", file, got, want)
			}
			return nil
		})
	}
}

// storedBy runs the command of an input, and returns the measurements that get past its filters.
func storedBy(t *testing.T, a *rig.Agent, input string) (names []string) {
	t.Helper()
	points, err := decodePoints([]byte(a.Run(strings.Join(tomlStrings(input, "commands"), " ")).Out))
	testaid.NoError(t, err)
	pass, drop := tomlStrings(input, "namepass"), tomlStrings(input, "namedrop")
	for _, p := range points {
		fits := func(glob string) bool {
			ok, _ := path.Match(glob, p.name)
			return ok
		}
		isStored := (pass == nil || slices.ContainsFunc(pass, fits)) && !slices.ContainsFunc(drop, fits)
		if isStored && !slices.Contains(names, p.name) {
			names = append(names, p.name)
		}
	}
	return names
}

// tomlStrings returns the strings of a key's array, up to the first closing bracket.
func tomlStrings(text, key string) (all []string) {
	array := regexp.MustCompile(`(?m)^ *` + key + ` = [^\]]*`).FindString(text)
	for _, quoted := range regexp.MustCompile(`"[^"]*"`).FindAllString(array, -1) {
		all = append(all, strings.Trim(quoted, `"`))
	}
	return all
}
