package notify

import (
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
)

// Alarm returns the message of web1 about a node whose ping failed with an error text.
func Alarm(clusterName, node, failure string) Message {
	status := awa.ClusterStatus{ClusterName: clusterName, Agent: "web1", Answered: true, Nodes: []awa.NodeStatus{
		{Node: awa.Node{Name: node}, Verdict: awa.Offline, Error: failure}}}
	return newMessage(story{status: status, alarms: diagnosis.Diagnose(status, time.Now())}, nil, nil)
}
