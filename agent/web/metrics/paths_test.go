package metrics_test

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestText_brokenPaths(t *testing.T) {
	for name, test := range map[string]struct {
		reports    map[int][]string // the peers, by the index of the node that reports them
		maintained bool             // n3 is under maintenance
		want       map[string]bool
	}{
		"none": {want: map[string]bool{"awa_broken_path": false}},
		"one, reported by both ends": {reports: map[int][]string{1: {"n3"}, 2: {"n2"}}, want: map[string]bool{
			`awa_broken_path{node="n3",peer="n2"} 1`: true, `awa_broken_path{node="n2"`: false,
			`awa_broken_paths{node="n3",peer="n2"} 1`: true,
		}},
		"with a common end": {reports: map[int][]string{2: {"n2", "n4"}}, want: map[string]bool{
			`awa_broken_path{node="n3",peer="n2"} 1`: true, `awa_broken_path{node="n4",peer="n3"} 1`: true,
			`awa_broken_paths{node="n3",peer=""} 2`: true,
		}},
		"between two sites": {reports: map[int][]string{1: {"n4", "n5"}, 2: {"n4", "n5"}}, want: map[string]bool{
			`awa_broken_paths{node="",peer=""} 4`: true,
		}},
		"under maintenance": {reports: map[int][]string{1: {"n3"}}, maintained: true, want: map[string]bool{
			"awa_broken_path": false,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			st := cluster(5)
			for i, peers := range test.reports {
				for _, peer := range peers {
					st.Nodes[i].BrokenPaths = append(st.Nodes[i].BrokenPaths, awa.BrokenPath{Peer: peer})
				}
			}
			if test.maintained {
				setMaintenance(st, 2, now.Add(time.Hour))
			}
			wantSeries(t, st, test.want)
		})
	}
}

func TestText_roundTrips(t *testing.T) {
	st := cluster(4)
	st.Nodes[1].AnswerTime = 120 * time.Millisecond
	st.Nodes[2] = awa.NodeStatus{Node: awa.Node{Name: "nas"}.WithPing(), Verdict: awa.Online, RTT: time.Millisecond}
	st.Nodes[3] = awa.NodeStatus{Node: awa.Node{Name: "ups"}.WithPing(), Verdict: awa.Online, RTT: time.Millisecond,
		ReportedBy: []string{"n2"}}
	wantSeries(t, st, map[string]bool{
		`awa_node_rtt_seconds{node="n2"} 0.000201`: true, `awa_node_answer_seconds{node="n2"} 0.12`: true,
		`awa_node_rtt_seconds{node="nas"} 0.001`: true, `awa_node_answer_seconds{node="nas"}`: false,
		`awa_node_rtt_seconds{measured_by="n2",node="ups"} 0.001`: true,
	})
}

func TestText_alive(t *testing.T) {
	withVerdicts := func(isolated bool, others ...awa.Verdict) awa.ClusterStatus {
		st := cluster(1 + len(others))
		st.Isolated = isolated
		for i, verdict := range others {
			st.Nodes[1+i] = awa.NodeStatus{Node: st.Nodes[1+i].Node, Verdict: verdict, Stage: awa.StageConnect,
				Symptom: awa.CauseTimeout}
			st.Nodes[1+i].Node.UID = st.Nodes[1+i].Node.Name
		}
		return st
	}
	t.Run("a node behind a bad link is alive", func(t *testing.T) {
		wantSeries(t, withVerdicts(false, awa.Unreachable, awa.Offline, awa.Unjudged), map[string]bool{
			`awa_node_alive{node="n2"} 1`: true, `awa_node_alive{node="n3"} 0`: true, `awa_node_alive{node="n4"}`: false,
		})
	})
	t.Run("an agent that is cut off can't tell", func(t *testing.T) {
		wantSeries(t, withVerdicts(true, awa.Offline, awa.Offline),
			map[string]bool{"awa_node_alive{": false, "\nawa_cut_off 1": true})
	})
	t.Run("only a device that answered after the agents fell silent shows that the network works", func(t *testing.T) {
		for silentFor, isCutOff := range map[time.Duration]bool{0: true, 5 * time.Second: false} {
			st := withVerdicts(true, awa.Offline, awa.Offline)
			st.Nodes[1].Since = st.SweptAt.Add(-silentFor)
			st.Nodes[2].Since = st.Nodes[1].Since
			ups := awa.Node{Name: "ups", Host: "10.0.0.9"}.WithPing()
			st.Nodes = append(st.Nodes, awa.NodeStatus{Node: ups, Verdict: awa.Online, Age: 2 * time.Second})
			wantSeries(t, st, map[string]bool{"\nawa_cut_off 1": isCutOff, `awa_node_alive{node="n2"} 0`: !isCutOff})
		}
	})
	t.Run("in a pair, the silent server is down", func(t *testing.T) {
		wantSeries(t, withVerdicts(true, awa.Offline),
			map[string]bool{`awa_node_alive{node="n2"} 0`: true, "\nawa_cut_off 0": true})
	})
}
