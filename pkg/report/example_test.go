package report_test

import (
	"fmt"
	"os"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/report"
)

// exampleStatus returns a status in which one of two nodes is offline.
func exampleStatus() awa.ClusterStatus {
	return awa.ClusterStatus{Agent: "web1", Leader: "web1", Voters: []string{"web1"}, State: 2, Nodes: []awa.NodeStatus{
		{Node: awa.Node{ID: 1, Name: "web1", Host: "10.0.0.1", Port: 25483}, Verdict: awa.Online, RTT: time.Millisecond},
		{Node: awa.Node{ID: 2, Name: "db1", Host: "10.0.0.3", Port: 25483}, Verdict: awa.Offline,
			Stage: awa.StageConnect, Symptom: awa.CauseNoAnswer, Error: "no answer within 1s",
			Since: time.Now().Add(-4 * time.Minute)},
	}}
}

// A status is judged by rules, and the result is written in a format.
func ExampleEvaluate() {
	none, _ := report.ParseThreshold("0")
	rules := report.Rules{Dead: report.Limits{Critical: none}}
	result := report.Evaluate(exampleStatus(), report.Selection{}, rules, time.Now())
	fmt.Println(result.State, result.State.ExitCode())
	fmt.Println(result.Text())
	// Output:
	// CRITICAL 2
	// db1 is offline: no answer, though web1 itself may be cut off (1 of 2 online)
}

func ExampleTable() {
	rules, all, _ := report.Settings{}.Parse()
	result := report.Evaluate(exampleStatus(), all, rules, time.Now())
	if err := report.Table(os.Stdout, result, report.Options{}); err != nil {
		fmt.Println(err)
	}
	// Output:
	// AWA CRITICAL - db1 is offline: no answer, though web1 itself may be cut off (1 of 2 online)
	// Check the network of web1, then the power of db1
	// Name  Status   Since  RTT     Host:Port       Labels  Why
	// db1   Offline  4 min  -       10.0.0.3:25483  -       no answer
	// web1  Online   -      1.0 ms  10.0.0.1:25483  -
	// leader web1 · 1 voter · change 2 · asked web1
}

func ExampleParseFormat() {
	format, err := report.ParseFormat("influx")
	fmt.Println(format.Name, err)
	// Output:
	// influx <nil>
}
