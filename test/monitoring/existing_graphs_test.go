//go:build system

package monitoring

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// The monitoring system appends each check to one of these files: "@HOST" or "@HOST SERVICE", the performance data and
// the output, with tabs between them.
const (
	hostChecksFile    = "/run/existing/host-checks"
	serviceChecksFile = "/run/existing/service-checks"
)

// recordedCheck is a check's result, as the monitoring system passes it on.
type recordedCheck struct{ perfdata, output string }

// recordedChecks returns the checks by "HOST" or "HOST SERVICE", oldest first.
func (s *existingSite) recordedChecks() map[string][]recordedCheck {
	checks := map[string][]recordedCheck{}
	for _, current := range []string{hostChecksFile, serviceChecksFile} {
		kept, err := filepath.Glob(current + ".*")
		testaid.NoError(s.t, err)
		for _, file := range append(kept, current) {
			records := strings.Split("\n"+rig.FileText(s.t, file), "\n@")
			for _, record := range records[:len(records)-1] { // the last may be incomplete
				if fields := strings.SplitN(record, "\t", 3); len(fields) == 3 {
					checks[fields[0]] = append(checks[fields[0]], recordedCheck{fields[1], fields[2]})
				}
			}
		}
	}
	return checks
}

// keepRecordedChecks links the files of checks to a second name, under which they outlast a rotation.
func (s *existingSite) keepRecordedChecks() {
	for _, file := range []string{hostChecksFile, serviceChecksFile} {
		testaid.NoError(s.t, os.Link(file, fmt.Sprint(file, ".", time.Now().UnixNano())))
	}
}

// labels returns the labels, with spaces between them.
func (c recordedCheck) labels() string {
	return regexp.MustCompile(`=\S*`).ReplaceAllString(strings.TrimSpace(c.perfdata), "")
}

// values returns the values without their units.
func (c recordedCheck) values() (all []string) {
	for _, match := range regexp.MustCompile(`=([^;\sa-z%]*)`).FindAllStringSubmatch(c.perfdata, -1) {
		all = append(all, match[1])
	}
	return all
}

// wantGraphs fails unless RRD files take all checks so far. A host's file dates from the time before it had our line.
func (s *existingSite) wantGraphs() {
	checks := s.recordedChecks()
	of := func(name string) []recordedCheck {
		if len(checks[name]) < 2 {
			s.t.Fatalf("%s has only %d checks with performance data", name, len(checks[name]))
		}
		return checks[name]
	}
	ping := of("twin-" + fullName(monitor))[0] // this twin is always UP, so it has values
	for _, h := range existingHosts() {
		if !h.isOurs {
			continue
		}
		s.wantRRDTakes(h.name, ping, of(h.name))
		for _, c := range of(h.name) {
			rig.WantText(s.t, c.perfdata, `^rta=\S+;3000[.0]*;5000\S* pl=\d+%;80;100`)
		}
		node := of(h.name + " awa-node")
		s.wantRRDTakes(h.name+" awa-node", node[0], node)
	}
	cluster := of("clock cluster")
	s.wantRRDTakes("the cluster's service", cluster[0], cluster)
	if !slices.ContainsFunc(cluster, func(c recordedCheck) bool { return slices.Contains(c.values(), "U") }) {
		s.t.Errorf("the cluster's service never had an unknown value: %q", cluster)
	}
}

// wantRRDTakes creates an RRD file with a column for each value of the first check, as PNP4Nagios does, and updates it.
func (s *existingSite) wantRRDTakes(name string, first recordedCheck, later []recordedCheck) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), name+".rrd")
	start := time.Now().Unix()
	create := []string{"create", file, "--start", fmt.Sprint(start), "--step", "60", "RRA:AVERAGE:0.5:1:100"}
	for label := range strings.FieldsSeq(first.labels()) {
		create = append(create, "DS:"+label+":GAUGE:120:U:U")
	}
	rig.Must(s.t, "rrdtool", create...)
	update := []string{"update", file}
	for i, c := range later {
		if c.labels() != first.labels() { // rrdtool only counts the values
			s.t.Fatalf("%s has the labels %q, want %q; its output is\n%s", name, c.labels(), first.labels(), c.output)
		}
		update = append(update, fmt.Sprint(start+60*int64(i+1), ":", strings.Join(c.values(), ":")))
	}
	rig.Must(s.t, "rrdtool", update...)
}
