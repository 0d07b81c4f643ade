package metrics_test

import (
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/web/metrics"
)

// Two agents that are not on the list are one code of the cluster twice, with other words.
func TestExporter_Text_one_code_twice(t *testing.T) {
	st := cluster(3)
	st.Health = []awa.Condition{
		{Code: awa.Unlisted, Text: "n8 at 10.0.0.8:25483 is not on the list"},
		{Code: awa.Unlisted, Text: "n9 at 10.0.0.9:25483 is not on the list"},
	}
	b, err := metrics.New(func() awa.ClusterStatus { return st }, func() time.Time { return now }, metrics.OfAll).Text()
	if err != nil || strings.Count(string(b), `awa_health{code="UNLISTED",node=""} 1`) != 1 {
		t.Errorf("%v\n%.300s", err, b)
	}
}
