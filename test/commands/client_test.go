package commands

import (
	"cmp"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

// TestClient_agents finds an agent on a non-default address in three ways: from its own directory,
// through the environment, and through a workstation's configuration file.
func TestClient_agents(t *testing.T) {
	t.Parallel()
	a := rig.StartAlone(t)
	server, workstation, dead := t.TempDir(), t.TempDir(), "127.0.0.1:1"
	rig.Write(t, filepath.Join(server, "cluster_info.json"), `{"listen": "`+a.Addr()+`"}`)
	rig.Write(t, filepath.Join(workstation, "are-we-alive", "check.json"), `{"agents": ["`+dead+`", "`+a.Addr()+`"]}`)
	cut := t.TempDir()
	rig.Write(t, filepath.Join(cut, "are-we-alive", "check.json"), `{"agents": ["web1"`)
	home := func(dir string) string { return "XDG_CONFIG_HOME=" + dir }
	for name, test := range map[string]struct {
		dir   string
		env   []string
		flag  string // for -H and --agent
		fault string // the error that both print; "" if they reach the agent
	}{
		"the agent's configuration":             {dir: server},
		"the environment":                       {env: []string{"AWA_AGENT=" + dead + "," + a.Addr()}},
		"a workstation":                         {env: []string{home(workstation)}},
		"the environment comes first":           {env: []string{home(workstation), "AWA_AGENT=" + dead}, fault: dead},
		"the file comes before the local agent": {dir: server, env: []string{home(workstation)}},
		"empty is unset":                        {env: []string{home(workstation), "AWA_AGENT="}},
		"the flag comes first":                  {env: []string{"AWA_AGENT=" + dead}, flag: a.Addr()},
		"the flag, several":                     {flag: dead + "," + a.Addr()},
		"a file cut off": {env: []string{home(cut)}, fault: cut +
			"/are-we-alive/check.json:1:19 is not JSON: the file ends too early"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for prog, flag := range map[string]string{"check_awa": " -H ", "awa-agent node list": " --agent "} {
				if test.flag != "" {
					prog += flag + test.flag
				}
				r := rig.RunLine(t, cmp.Or(test.dir, t.TempDir()), prog, test.env...)
				switch said := r.Out + r.Errors; {
				case test.fault != "" && (r.Code == 0 || !strings.Contains(said, test.fault)):
					t.Errorf("%s: %+v, want %s", prog, r, test.fault)
				case test.fault == "" && (r.Code != 0 || r.Errors != ""):
					t.Errorf("%s = %+v, want exit code 0 and no errors", prog, r)
				}
			}
		})
	}
	t.Run("-p without -H", func(t *testing.T) {
		if r := program.Run(t, "check_awa", "-p", a.Port()); r.Code != 0 {
			t.Errorf("check_awa -p PORT = %+v, want exit code 0", r)
		}
	})
}
