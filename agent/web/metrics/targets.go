package metrics

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-json"

	"are-we-alive/pkg/awa"
)

// prefix is the prefix of target labels. Prometheus drops labels that start with __ after relabeling, so users
// choose which to keep.
const prefix = "__meta_awa_"

// group is an element of the array that http_sd reads
// (https://prometheus.io/docs/prometheus/latest/http_sd/).
type group struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// Targets returns the node list in Prometheus' http_sd format, with one group per node. It omits nodes without an
// agent, which have nothing to scrape, and outbound-only servers, which accept no connections:
//
//	[{"targets":["10.0.0.1:25483"],"labels":{
//	  "__meta_awa_node":"web1",             its name
//	  "__meta_awa_id":"1",
//	  "__meta_awa_host":"10.0.0.1",         an IPv6 address without brackets
//	  "__meta_awa_port":"25483",
//	  "__meta_awa_cluster":"7d0c1fe2a95b…", the cluster's id
//	  "__meta_awa_cluster_name":"prod",
//	  "__meta_awa_maintenance":"false",     or "true", as of now
//	  "__meta_awa_label_role":"database"    one for each label
//	}}]
//
// Without any targets it returns awa.ErrNoNodes, because an empty array would make Prometheus drop all targets.
func Targets(cluster, clusterName string, nodes []awa.Node, now time.Time) ([]byte, error) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n awa.Node) bool {
		return n.Kind() != awa.KindAgent || n.IsOutboundOnly()
	})
	if len(nodes) == 0 {
		return nil, awa.Faultf(awa.ErrNoNodes, "the node list is empty, so there is nothing to discover: add nodes with "+
			"awa-agent node add")
	}
	groups := make([]group, len(nodes))
	for i, n := range nodes {
		labels := map[string]string{
			prefix + "node":         n.Name,
			prefix + "id":           strconv.FormatUint(n.ID, 10),
			prefix + "host":         n.Host,
			prefix + "port":         n.Port.String(),
			prefix + "cluster":      cluster,
			prefix + "cluster_name": clusterName,
			prefix + "maintenance":  strconv.FormatBool(n.InMaintenance(now)),
		}
		for name, value := range labelsOf(n) {
			labels[prefix+name] = value
		}
		groups[i] = group{[]string{n.Addr()}, labels}
	}
	return json.Marshal(groups)
}

// labelsOf returns a node's labels under their Prometheus names: role becomes label_role, which none of our own labels
// can be. Invalid characters become _. If names then collide, the first in alphabetical order wins.
func labelsOf(n awa.Node) map[string]string {
	labels := make(map[string]string, len(n.Labels))
	for _, key := range slices.Sorted(maps.Keys(n.Labels)) {
		name := "label_" + strings.Map(labelRune, key)
		if _, taken := labels[name]; !taken {
			labels[name] = n.Labels[key]
		}
	}
	return labels
}

// labelRune maps characters that are invalid in a label name to _.
func labelRune(r rune) rune {
	switch {
	case '0' <= r && r <= '9', 'A' <= r && r <= 'Z', 'a' <= r && r <= 'z':
		return r
	}
	return '_'
}
