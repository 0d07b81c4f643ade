package report

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/influxdata/line-protocol/v2/lineprotocol"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Influx writes the result as Influx line protocol: one awa_cluster line, an awa_health line for each active health
// code, and an awa_node line for each node. Timestamps are the check's time in nanoseconds. They come from the local
// clock, because a wrong or false agent time could hide the lines or overflow the format.
//
//	awa_cluster  tags asked (the agents of the command line, as host:port with commas
//	             between), cluster, cluster_name
//	  agent        string  the agent whose view it is
//	  state        int     0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN
//	  nodes, online, offline, mismatch, unreachable, maintenance   int   as in Counts
//	  unjudged     int     likewise; left out when there are none
//	  stopped      int     likewise, with --stopped-state or --ignore-planned
//	  behind_max   int     changes; this and the next three are omitted if unknown, see Maxima
//	  rtt_max      float   seconds
//	  skew_max     float   seconds, absolute, less the error of the measurement
//	  loss_max_percent   float
//	  took         float   seconds that the sweep took
//	  list_state   int     id of the newest change of the agent's list
//	  voters       int     as far as known
//	  no_majority  int     1 when fewer than a majority of them are alive, else 0
//	  health       int     health codes that count as a problem
//	  leader       string  its name; left out when none is known
//	  isolated     int     1 when the agent reaches no other one, else 0
//	  error        string  why there is nothing to judge; else left out
//	awa_health   tags cluster, cluster_name, code, node (the agent that it is about, if it is about one),
//	             peer (the other end of a lossy path)
//	  agent        string  as above
//	  state        int     0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN
//	  text         string  what is wrong and what to do
//	awa_node     tags cluster, cluster_name, host, node and the node's labels
//	  agent        string  as above
//	  online       int     1 or 0; omitted for a node that is not checked
//	  verdict      string
//	  since        int     when the verdict last changed, in Unix seconds; if known
//	  health       int     health codes of the node that count as a problem
//	  maintenance  int     1 while under maintenance, else 0
//	  port         int     omitted for a node that is only pinged
//	  result_age   float   seconds; for a node without an agent, if its result is not new, or an outbound-only server
//	  rtt          float   seconds; of an online node only
//	  behind       int     changes that its list lacks; of an online node only
//	  skew, skew_error   float   seconds its clock is ahead, and the error margin; if known
//	  loss_percent float   packet loss; if it is measured
//	  error        string  stage and cause; only if not online
//	awa_check    tags check, cluster, cluster_name, node; last, one for each local check that is not pending
//	  agent        string  as above
//	  state        int     as above
//	  text         string  the first line of its output
//
// A label becomes a tag. Its key gets the prefix label_ if it is a tag or field of awa_node, is "time", or already
// starts with label_.
//
// If no agent answered, the only line is awa_cluster, with the tag asked and the fields state and error.
func Influx(w io.Writer, r Result) error {
	e := &encoder{status: r.Status}
	e.start("awa_cluster", map[string]string{"asked": strings.Join(r.Asked, ",")})
	e.field("state", r.State.ExitCode())
	if r.Status == nil {
		e.field("error", r.Text())
		e.EndLine(r.at)
	} else {
		r.encodeCluster(e)
		for _, c := range r.health {
			r.encodeHealth(e, c)
		}
		for _, n := range r.Status.Nodes {
			r.encodeNode(e, n)
		}
		for _, n := range r.Status.Nodes {
			r.encodeChecks(e, n)
		}
	}
	if err := e.Err(); err != nil {
		return fmt.Errorf("write line protocol: %w", err)
	}
	_, err := w.Write(e.Bytes())
	return err
}

// encodeCluster completes the line awa_cluster.
func (r Result) encodeCluster(e *encoder) {
	st := r.Status
	e.field("nodes", r.Counts.Nodes)
	e.field("online", r.Counts.Online)
	e.field("offline", r.Counts.Offline)
	e.field("mismatch", r.Counts.Mismatch)
	e.field("unreachable", r.Counts.Unreachable)
	e.field("maintenance", r.Counts.Maintenance)
	if r.Counts.Unjudged > 0 {
		e.field("unjudged", r.Counts.Unjudged)
	}
	if r.rules.Stopped != nil || r.rules.IgnorePlanned {
		e.field("stopped", r.Counts.Stopped)
	}
	if m := r.Maxima.Behind; m != nil {
		e.field("behind_max", *m)
	}
	if m := r.Maxima.RTT; m != nil {
		e.field("rtt_max", m.Seconds())
	}
	if m := r.Maxima.Skew; m != nil {
		e.field("skew_max", m.Seconds())
	}
	if m := r.Maxima.Loss; m != nil {
		e.field("loss_max_percent", *m)
	}
	e.field("took", st.Took.Seconds())
	e.field("list_state", st.State)
	e.field("voters", len(st.Voters))
	isNoMajority := func(c awa.Condition) bool { return c.Code == awa.NoMajority }
	e.field("no_majority", len(r.DeadVoters) > 0 || slices.ContainsFunc(st.Health, isNoMajority))
	e.field("health", r.countHealthProblems())
	if st.Leader != "" {
		e.field("leader", st.Leader)
	}
	e.field("isolated", st.Isolated)
	if r.sentence != "" {
		e.field("error", r.Text())
	}
	e.EndLine(r.at)
}

func (r Result) encodeHealth(e *encoder, c finding) {
	e.start("awa_health", map[string]string{"code": string(c.Code), "node": c.Name(), "peer": c.peer()})
	e.field("state", c.state.ExitCode())
	e.field("text", c.Text)
	e.EndLine(r.at)
}

func (r Result) encodeNode(e *encoder, n awa.NodeStatus) {
	tags := map[string]string{"host": n.Node.Host, "node": n.Node.Name}
	for key, value := range n.Node.Labels {
		if awa.CheckName(key) == nil { // our agents never send an invalid key
			tags[labelTag(key)] = value
		}
	}
	e.start("awa_node", tags)
	if !n.NotChecked() { // a query would count 0 as downtime
		e.field("online", n.Verdict == awa.Online)
	}
	e.field("verdict", string(n.Verdict))
	if !n.Since.IsZero() {
		e.field("since", n.Since.Unix())
	}
	e.field("health", count(r.codes[keyOf(n.Node)], func(c nodeCode) bool { return c.state != OK }))
	e.field("maintenance", n.Node.InMaintenance(r.at))
	if n.Node.Kind().UsesPort() {
		e.field("port", int(n.Node.Port))
	}
	if age := r.age(n); age > 0 {
		e.field("result_age", age.Seconds())
	}
	if n.Verdict == awa.Online {
		if hasRTT(n) {
			e.field("rtt", n.RTT.Seconds())
		}
		e.field("behind", n.Behind)
		if n.SkewError > 0 {
			e.field("skew", n.Skew.Seconds())
			e.field("skew_error", n.SkewError.Seconds())
		}
	} else {
		e.field("error", r.reason(n))
	}
	if diagnosis.HasLoss(&n) {
		e.field("loss_percent", inPercent(n.Loss.Percent))
	}
	e.EndLine(r.at)
}

// reason says why a node is not online, and what other agents report about it.
func (r Result) reason(n awa.NodeStatus) string {
	why := n.Failure()
	if n.Goodbye != nil && n.Verdict == awa.Offline {
		why = n.Goodbye.Text(r.clock(n.Goodbye.At))
	}
	why = n.ReasonOf(cmp.Or(r.Status.Agent, "the agent asked"), why)
	if n.Flapping > 0 {
		why += ", " + flappingText(n)
	}
	return why
}

func (r Result) encodeChecks(e *encoder, n awa.NodeStatus) {
	for _, c := range n.Checks {
		if c.State == awa.CheckPending {
			continue
		}
		e.start("awa_check", map[string]string{"check": c.Name, "node": n.Node.Name})
		e.field("state", c.State.Number())
		e.field("text", c.Text)
		e.EndLine(r.at)
	}
}

// labelPrefix keeps labels from colliding with built-in tags and fields.
const labelPrefix = "label_"

// labelTag returns a label's tag key, which differs from the keys of all other labels, tags and fields.
func labelTag(key string) string {
	switch key {
	case "cluster", "cluster_name", "host", "node", // the tags of awa_node, and its fields
		"agent", "online", "verdict", "since", "health", "maintenance", "port", "rtt", "behind", "skew",
		"skew_error", "error", "result_age", "loss_percent",
		"time": // InfluxDB's own
		return labelPrefix + key
	}
	if strings.HasPrefix(key, labelPrefix) {
		return labelPrefix + key
	}
	return key
}

// encoder writes the lines of a status, which is nil if no agent answered.
type encoder struct {
	lineprotocol.Encoder
	status *awa.ClusterStatus
}

// start begins a line with its tags, and with the cluster and the agent that all lines have.
func (e *encoder) start(measurement string, tags map[string]string) {
	e.StartLine(measurement)
	if e.status != nil {
		tags["cluster"], tags["cluster_name"] = e.status.Cluster, e.status.ClusterName
	}
	for _, key := range slices.Sorted(maps.Keys(tags)) { // as the format wants them
		value, escapes := strings.CutSuffix(printable(tags[key]), `\`)
		if escapes {
			value += "?" // a tag can't end with a backslash
		}
		if value != "" { // or be empty
			e.AddTag(key, value)
		}
	}
	if e.status != nil {
		e.field("agent", e.status.Agent)
	}
}

// field adds a text, a finite number or a boolean.
func (e *encoder) field(key string, value any) {
	switch v := value.(type) {
	case string:
		value = printable(v)
	case int:
		value = int64(v)
	case uint64:
		value = int64(min(v, math.MaxInt64))
	case bool: // as a number, because most readers can't add booleans up
		value = int64(0)
		if v {
			value = int64(1)
		}
	}
	e.AddField(key, lineprotocol.MustNewValue(value))
}
