package report

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestFileSystemCodes_settings(t *testing.T) {
	for name, test := range map[string]struct {
		code     awa.HealthCode
		settings Settings
		health   string
		want     State
	}{
		"full":                 {code: awa.FileSystemFull, want: Warning},
		"full, --wait":         {code: awa.FileSystemFull, settings: Settings{IgnorePast: true}, want: OK},
		"full, --ready":        {code: awa.FileSystemFull, settings: Settings{Ready: true}, want: OK},
		"an error":             {code: awa.FileSystemError, want: Warning},
		"an error, --ready":    {code: awa.FileSystemError, settings: Settings{Ready: true}, want: OK},
		"failed":               {code: awa.FileSystemFailed, want: Critical},
		"failed, --ready":      {code: awa.FileSystemFailed, settings: Settings{Ready: true}, want: Critical},
		"full, with its state": {awa.FileSystemFull, Settings{Ready: true}, "FILESYSTEM_FULL=critical", Critical},
	} {
		t.Run(name, func(t *testing.T) {
			db1 := awa.NodeStatus{Node: awa.Node{ID: 1, Name: "db1", UID: "db1"}, Verdict: awa.Online,
				Disks: map[awa.HealthCode]string{test.code: "/var/log"}}
			st := awa.ClusterStatus{Agent: "db1", Leader: "db1", Voters: []string{"db1"}, Nodes: []awa.NodeStatus{db1}}
			if !test.code.Has(awa.Derived) {
				st.Health = []awa.Condition{test.code.Condition("db1")}
			}
			if test.health != "" {
				test.settings.Set("health", test.health)
			}
			rules, selection, err := test.settings.Parse()
			if err != nil {
				t.Fatal(err)
			}
			if r := Evaluate(st, selection, rules, time.Now()); r.State != test.want {
				t.Errorf("the check is %v: %s; want %v", r.State, r.Text(), test.want)
			}
		})
	}
}
