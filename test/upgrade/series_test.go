//go:build system

package upgrade

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/influxdata/line-protocol/v2/lineprotocol"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"are-we-alive/test/support/testaid"
	"are-we-alive/test/upgrade/releases"
)

// Users' queries, rules and graphs find a series by its labels or tags. So a released series keeps them all, and gets no
// new one. A new fact needs a new field, measurement or metric.
func TestSeries_keepTheirIdentity(t *testing.T) {
	t.Parallel()
	before, now := newLabeledCluster(t, releases.Last), newLabeledCluster(t, today)
	for output, read := range map[string]func(labeledCluster) identities{
		"Prometheus":       labeledCluster.metricLabels,
		"Influx":           labeledCluster.influxKeys,
		"performance data": labeledCluster.performanceLabels,
	} {
		// The two clusters can differ for a moment, for example in a health code.
		testaid.Await(t, 30*time.Second, func() error {
			if err := read(before).keptIn(read(now)); err != nil {
				return fmt.Errorf("%s: %w", output, err)
			}
			return nil
		})
	}
}

// identities has, for the name of each series, the forms in which it occurs.
type identities map[string]map[string]bool

func (all identities) add(name string, keys ...string) {
	if all[name] == nil {
		all[name] = map[string]bool{}
	}
	all[name][strings.Join(keys, ",")] = true
}

// keptIn returns an error for each of the series that has other forms in a later version.
func (all identities) keptIn(later identities) (err error) {
	if len(all) == 0 {
		return errors.New("the release has no series")
	}
	for name, forms := range all {
		if !maps.Equal(forms, later[name]) {
			err = errors.Join(err, fmt.Errorf("%s has %q, and the release %q", name,
				slices.Sorted(maps.Keys(later[name])), slices.Sorted(maps.Keys(forms))))
		}
	}
	return err
}

// labeledCluster has labeled agents with a local check, a dead agent, and devices that are online, offline and
// under maintenance.
type labeledCluster struct {
	*cluster
	web string // the address of the first agent's pages
}

func newLabeledCluster(t *testing.T, version string) labeledCluster {
	t.Helper()
	c := labeledCluster{cluster: newCluster(t, releases.Last, "", 3), web: testaid.FreeAddr(t)}
	c.agent, c.check = programs(t, version)
	first, dead := c.agents[0], c.agents[2]
	first.Args = append(first.Args, "--web", c.web)
	for _, a := range c.agents {
		a.Args = append(a.Args, "--label", "role=db", "--label", "site=fra", "--checks", `{"up": "true"}`)
	}
	c.start(3)
	c.run(c.agent, first, "node", "add", "open", "127.0.0.1", first.Port(), "--tcp", "--label", "site=nyc")
	c.run(c.agent, first, "node", "add", "closed", "127.0.0.1", c.port, "--tcp", "--label", "site=nyc")
	c.run(c.agent, first, "node", "add", "planned", "127.0.0.2", c.port, "--tcp", "--label", "site=nyc")
	c.run(c.agent, first, "node", "maintain", "planned", "--for", "1h")
	dead.Kill()
	testaid.Await(t, 30*time.Second, func() error {
		for _, line := range []string{`node="a3",verdict="offline"} 1`, `node="open",verdict="online"} 1`} {
			if !strings.Contains(c.metrics(), line) {
				return fmt.Errorf("the metrics lack %s", line)
			}
		}
		return nil
	})
	return c
}

func (c labeledCluster) metrics() string {
	c.t.Helper()
	answer, err := http.Get("http://" + c.web + "/metrics")
	testaid.NoError(c.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	testaid.NoError(c.t, err)
	return string(text)
}

// metricLabels returns the label names of our own metrics.
func (c labeledCluster) metricLabels() identities {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(c.metrics()))
	testaid.NoError(c.t, err)
	all := identities{}
	for name, family := range families {
		if !strings.HasPrefix(name, "awa_") {
			continue
		}
		for _, metric := range family.Metric {
			var labels []string
			for _, label := range metric.Label {
				labels = append(labels, label.GetName())
			}
			all.add(name, labels...)
		}
	}
	return all
}

func (c labeledCluster) output(args ...string) string {
	c.t.Helper()
	return run(c.t, c.check, append([]string{"-H", c.agents[0].Addr(), "-k", c.key, "-t", "20"}, args...)...).Out
}

// influxKeys returns the tags of each measurement, and the type of each field.
func (c labeledCluster) influxKeys() identities {
	all := identities{}
	lines := lineprotocol.NewDecoderWithBytes([]byte(c.output("-o", "influx", "--mesh")))
	for lines.Next() {
		name, err := lines.Measurement()
		testaid.NoError(c.t, err)
		measurement := string(name)
		var tags []string
		for key, _, err := lines.NextTag(); key != nil || err != nil; key, _, err = lines.NextTag() {
			testaid.NoError(c.t, err)
			tags = append(tags, string(key))
		}
		all.add(measurement, tags...)
		for key, value, err := lines.NextField(); key != nil || err != nil; key, value, err = lines.NextField() {
			testaid.NoError(c.t, err)
			all.add(measurement+" "+string(key), value.Kind().String())
		}
	}
	return all
}

// releasedCommands are the arguments in copies of the packaged files that shape the performance data.
var releasedCommands = []string{
	"--ignore-planned",
	"--ignore-planned --perfdata fixed",
	"--ignore-planned --node NODE -v",
	"--ignore-planned --node NODE -v --checks critical",
	"--perfdata fixed --as host -v --for NODE --address 127.0.0.1",
	"--perfdata fixed --as service -v --checks critical --for NODE --address 127.0.0.1",
	"--perfdata fixed --as cluster --for NODE --address 127.0.0.1",
}

var performanceLabel = regexp.MustCompile(`('[^']+'|[^ =]+)=`)

// performanceLabels returns the labels of each command in their order, by which an RRD file stores the values.
func (c labeledCluster) performanceLabels() identities {
	all := identities{}
	for _, template := range releasedCommands {
		for _, node := range []string{"a2", "a3", "open", "closed", "planned"} {
			command := strings.ReplaceAll(template, "NODE", node)
			if all[command] != nil {
				continue
			}
			_, data, _ := strings.Cut(c.output(strings.Fields(command)...), "|")
			data, _, _ = strings.Cut(data, "\n")
			if labels := performanceLabel.FindAllString(data, -1); labels != nil {
				all.add(command, labels...)
			}
		}
	}
	return all
}
