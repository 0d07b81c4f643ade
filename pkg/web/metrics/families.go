package metrics

import (
	"slices"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/health"
)

// scrape is a status and the time at which it is shown.
type scrape struct {
	awa.ClusterStatus
	now     time.Time
	perNode []awa.NodeStatus // the nodes that get per-node metrics
}

// swept reports whether a sweep has finished. Until then, metrics that need one are omitted, because 0 would be a
// false alarm.
func (v scrape) swept() bool { return !v.SweptAt.IsZero() }

// add adds a metric to a family, with the values of the family's labels.
type add func(value float64, labels ...string)

// family is a metric name with its labels. All metrics are gauges. Names include their base unit, following
// https://prometheus.io/docs/practices/naming/.
type family struct {
	name, help string
	labels     []string
	collect    func(scrape, add)
}

// families returns all metric families.
func families() []family {
	return append(agentFamilies(), append(clusterFamilies(), nodeFamilies()...)...)
}

// agentFamilies returns the metrics about the agent and its list. They need no sweep.
func agentFamilies() []family {
	return []family{
		{"awa_build_info", "The agent's version; the value is always 1.", []string{"version"}, func(_ scrape, add add) {
			add(1, awa.Version)
		}},
		{"awa_agent_info", "The agent's node name, cluster id and cluster name; always 1.",
			[]string{"cluster", "cluster_name", "node"}, func(v scrape, add add) {
				if v.Cluster != "" {
					add(1, v.Cluster, label(v.ClusterName), label(v.Agent))
				}
			}},
		{"awa_list_state", "Number of the newest change in the agent's node list; 0 without a list.", nil,
			func(v scrape, add add) {
				add(float64(v.State))
			}},
		{"awa_has_leader", "1 if the agent knows a leader, otherwise 0.", nil,
			func(v scrape, add add) {
				add(number(v.Leader != ""))
			}},
		{"awa_is_leader", "1 if the agent is the leader, otherwise 0.", nil, func(v scrape, add add) {
			add(number(v.Leader != "" && v.Leader == v.Agent))
		}},
		{"awa_voters", "Voters that the agent knows; a change needs a majority of them.", nil,
			func(v scrape, add add) {
				add(float64(len(v.Voters)))
			}},
	}
}

// clusterFamilies returns the cluster-wide metrics from the last sweep.
func clusterFamilies() []family {
	return []family{
		{"awa_last_sweep_timestamp_seconds", "Unix time of the last background check, the source of all node metrics.", nil,
			fromSweep(func(v scrape) float64 {
				return seconds(v.SweptAt)
			})},
		{"awa_last_sweep_duration_seconds", "How long the last background check took.", nil, fromSweep(func(v scrape) float64 {
			return v.Took.Seconds()
		})},
		{"awa_isolated", "1 if the agent is cut off from all other agents, otherwise 0.", nil, fromSweep(func(v scrape) float64 {
			return number(v.Isolated)
		})},
		{"awa_voters_alive", "Voters that answer any agent; omitted until all were checked.", nil, func(v scrape, add add) {
			if alive, known := v.votersAlive(); known {
				add(float64(alive))
			}
		}},
		{"awa_majority", "1 if a majority of the voters is alive, otherwise 0; omitted with awa_voters_alive.", nil,
			func(v scrape, add add) {
				if alive, known := v.votersAlive(); known {
					add(number(alive >= health.Majority(len(v.Voters))))
				}
			}},
		{"awa_nodes", "Nodes by status (online, unreachable, mismatch, offline), including nodes under maintenance.",
			[]string{"verdict"}, func(v scrape, add add) {
				if !v.swept() {
					return
				}
				for _, verdict := range verdicts {
					add(float64(v.count(func(n awa.NodeStatus) bool { return n.Verdict == verdict })), string(verdict))
				}
			}},
		{"awa_health", "1 for each active health code, by node; the node is empty for the cluster's codes.", []string{"code",
			"node"}, func(v scrape, add add) {
			told := map[[2]string]bool{} // avoid duplicate series, such as for two unlisted agents
			for _, c := range v.Health {
				if key := [2]string{string(c.Code), label(c.Agent)}; !told[key] {
					told[key] = true
					add(1, key[:]...)
				}
			}
		}},
		{"awa_problem_nodes", "Nodes that are not online and not under maintenance.", nil, fromSweep(func(v scrape) float64 {
			return float64(v.count(func(n awa.NodeStatus) bool {
				return n.Verdict != awa.Online &&
					!n.Node.InMaintenance(v.now)
			}))
		})},
	}
}

// nodeFamilies returns the per-node metrics from the last sweep.
func nodeFamilies() []family {
	node := []string{"node"}
	online := func(value func(awa.NodeStatus) float64) func(scrape, add) {
		return perNode(func(n awa.NodeStatus, _ scrape) (float64, bool) {
			return value(n), n.Verdict == awa.Online && n.Told == 0
		})
	}
	return []family{
		{"awa_node_online", "1 if the node answered the last ping, otherwise 0: see awa_node_verdict.", node,
			perNode(func(n awa.NodeStatus, _ scrape) (float64, bool) {
				return number(n.Verdict == awa.Online), true
			})},
		{"awa_node_verdict", "1 for the node's status (online, unreachable, mismatch, offline), otherwise 0.",
			[]string{"node", "verdict"}, func(v scrape, add add) {
				for _, n := range v.perNode {
					for _, verdict := range verdicts {
						add(number(n.Verdict == verdict), label(n.Node.Name), string(verdict))
					}
				}
			}},
		{"awa_node_since_timestamp_seconds", "Unix time of the node's last status change, or its agent's start if " +
			"that is later.", node,
			perNode(func(n awa.NodeStatus, _ scrape) (float64, bool) {
				return seconds(n.Since), !n.Since.IsZero()
			})},
		{"awa_node_started_timestamp_seconds", "Unix time at which the node's agent was started, by the node's clock; of " +
			"online nodes only.", node, perNode(func(n awa.NodeStatus, _ scrape) (float64, bool) {
			return ofSelf(n, func(s awa.Self) int64 { return s.Started })
		})},
		{"awa_node_booted_timestamp_seconds", "Unix time at which the node's server booted, by its own clock; online " +
			"nodes only.", node, perNode(func(n awa.NodeStatus, _ scrape) (float64, bool) {
			return ofSelf(n, func(s awa.Self) int64 { return s.Booted })
		})},
		{"awa_node_maintenance", "1 while the node is under maintenance, otherwise 0.",
			node, perNode(func(n awa.NodeStatus, v scrape) (float64, bool) {
				return number(n.Node.InMaintenance(v.now)), true
			})},
		{"awa_node_rtt_seconds", "How long the node took to answer the last ping; of online nodes only.", node,
			online(func(n awa.NodeStatus) float64 {
				return n.RTT.Seconds()
			})},
		{"awa_node_behind_changes", "Changes that the node's list lacks; online nodes only.",
			node, online(func(n awa.NodeStatus) float64 {
				return float64(n.Behind)
			})},
		{"awa_node_clock_skew_seconds", "How far the node's clock is ahead, give or take half of " +
			"awa_node_rtt_seconds; online nodes only.", node, perNode(func(n awa.NodeStatus,
			_ scrape) (float64, bool) {
			return n.Skew.Seconds(), n.Verdict == awa.Online && n.SkewError > 0
		})},
		{"awa_check_state", "State of a local check of an online node: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.",
			[]string{"node", "check"}, checkStates},
	}
}

func checkStates(v scrape, add add) {
	for _, n := range v.perNode {
		for _, c := range n.Checks {
			if c.State != awa.CheckPending {
				add(float64(c.State.Number()), label(n.Node.Name), c.Name)
			}
		}
	}
}

// ofSelf returns a value from an online node's ping answer. 0 counts as unknown.
func ofSelf(n awa.NodeStatus, value func(awa.Self) int64) (x float64, known bool) {
	if n.Verdict != awa.Online || n.Self == nil {
		return 0, false
	}
	v := value(*n.Self)
	return float64(v), v > 0
}

// verdicts are the values of the verdict label.
var verdicts = [...]awa.Verdict{awa.Online, awa.Unreachable, awa.Mismatch, awa.Offline}

// fromSweep collects one value, once a sweep has ended.
func fromSweep(value func(scrape) float64) func(scrape, add) {
	return func(v scrape, add add) {
		if v.swept() {
			add(value(v))
		}
	}
}

// perNode collects a value for each node for which it is known.
func perNode(value func(awa.NodeStatus, scrape) (x float64, known bool)) func(scrape, add) {
	return func(v scrape, add add) {
		for _, n := range v.perNode {
			if x, known := value(n, v); known {
				add(x, label(n.Node.Name))
			}
		}
	}
}

func (v scrape) count(match func(awa.NodeStatus) bool) (n int) {
	for _, node := range v.Nodes {
		if match(node) {
			n++
		}
	}
	return n
}

// votersAlive counts the voters that answered any agent. known is false if a voter is missing from the last sweep.
func (v scrape) votersAlive() (alive int, known bool) {
	voters := func(n awa.NodeStatus) bool { return slices.Contains(v.Voters, n.Node.Name) }
	asked := v.count(voters)
	alive = v.count(func(n awa.NodeStatus) bool {
		return voters(n) && (n.Verdict == awa.Online || n.Verdict == awa.Unreachable)
	})
	return alive, asked > 0 && asked == len(v.Voters)
}

// label returns s as valid UTF-8, which label values must be. Node names are ASCII, but one bad value would fail
// the scrape and hide every node.
func label(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// seconds returns t in Unix seconds, to the microsecond, which is the precision of a float64.
func seconds(t time.Time) float64 { return float64(t.UnixMicro()) / 1e6 }
