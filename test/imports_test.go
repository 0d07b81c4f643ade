package test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const module = "are-we-alive"

// allowed is the table of packages: what each one may import of
// ours. awatest is for tests alone, and what lies in test may import anything;
// testaid, which the tests of all packages import, may import none of ours.
var allowed = map[string][]string{
	"pkg/awa":               {},
	"test/support/testaid":  {},
	"pkg/words":             {"pkg/awa"},
	"pkg/diagnosis":         {"pkg/awa"},
	"agent/host":            {"pkg/awa"},
	"agent/list/backoff":    {},
	"pkg/ratelog":           {},
	"agent/list/consensus":  {"pkg/awa", "pkg/diagnosis", "agent/list/backoff", "pkg/ratelog"},
	"agent/list/store":      {"pkg/awa", "agent/list/backup"},
	"agent/list/backup":     {"pkg/awa"},
	"pkg/api":               {"pkg/awa", "pkg/api/internal/wire"},
	"pkg/api/internal/wire": {"pkg/awa"},
	"pkg/api/server":        {"pkg/awa", "pkg/api/internal/wire", "pkg/ratelog"},
	"agent/list/replica":    {"pkg/awa", "pkg/diagnosis", "agent/list/backoff", "agent/list/backup", "agent/host/command", "agent/list/consensus"},
	"agent/probe/echo":      {"pkg/awa"},
	"agent/probe":           {"pkg/awa"},
	"agent/watch":           {"pkg/awa", "pkg/diagnosis", "agent/probe"},
	"pkg/report":            {"pkg/awa", "pkg/diagnosis"},
	"agent/web/metrics":     {"pkg/awa", "pkg/diagnosis"},
	"agent/events":          {"pkg/awa", "pkg/diagnosis"},
	"agent/notify/delivery": {"pkg/awa"},
	"agent/notify":          {"pkg/awa", "agent/notify/delivery", "agent/host/command", "pkg/diagnosis", "agent/events", "pkg/ratelog"},
	"agent/web/page":        {"pkg/awa", "pkg/report"},
	"pkg/trust":             {"pkg/awa"},
	"agent/admin/inventory": {"pkg/awa"},
	"agent/host/command":    {"pkg/awa", "agent/host"},
	"agent/checks":          {"pkg/awa", "agent/host/command"},
	"pkg/conf":              {"pkg/awa"},
	"agent/daemon": {"pkg/awa", "pkg/diagnosis", "agent/list/store", "pkg/api", "pkg/api/server", "agent/list/consensus", "agent/list/replica",
		"agent/watch", "agent/checks", "pkg/trust", "agent/web", "agent/daemon/answer", "agent/events", "agent/notify", "agent/host",
		"agent/probe", "agent/probe/echo", "agent/notify/delivery"},
	"agent/daemon/answer": {"pkg/awa", "pkg/diagnosis", "agent/list/store", "pkg/api/server", "agent/list/replica", "agent/watch", "agent/checks",
		"pkg/ratelog", "agent/events", "agent/notify", "agent/host"},
	"agent/web":            {"pkg/awa", "pkg/api/server", "agent/events", "pkg/report", "agent/web/metrics", "agent/web/page"},
	"agent/admin/recovery": {"pkg/awa", "agent/list/consensus", "pkg/diagnosis", "agent/list/store", "pkg/trust"},
	"agent/admin/doctor":   {"pkg/awa", "agent/checks", "agent/host/command", "agent/notify", "pkg/diagnosis", "pkg/trust"},
	"agent/cli": {"pkg/awa", "agent/list/store", "pkg/api", "agent/list/backoff", "pkg/conf", "agent/daemon", "agent/admin/doctor", "agent/host",
		"agent/events", "agent/checks", "agent/host/command", "pkg/diagnosis", "agent/admin/inventory", "agent/notify", "agent/admin/recovery", "pkg/trust",
		"agent/list/backup", "agent/notify/delivery"},
	"agent":            {"agent/cli"},
	"check":            {"pkg/awa", "pkg/api", "pkg/conf", "pkg/diagnosis", "pkg/report", "pkg/trust"},
	"packaging/manual": {}, // imported by tests alone
}

// forAll may be imported by every package that imports pkg/awa.
const forAll = "pkg/words"

// owner is the one package that may name a library, or several where the
// library is a language of its own: command lines and JSON.
var owner = map[string][]string{
	"github.com/alecthomas/kong":       {"agent/cli", "check", "packaging/manual"},
	"github.com/coreos/go-systemd/v22": {"agent/cli"},
	"github.com/goccy/go-json": {"pkg/api", "pkg/api/internal/wire", "pkg/api/server", "agent/list/consensus",
		"agent/list/replica", "pkg/report", "agent/web/metrics", "agent/notify", "agent/cli", "check"},
	"github.com/hashicorp/go-hclog":          {"agent/list/consensus"},
	"github.com/hashicorp/raft":              {"agent/list/consensus"},
	"github.com/influxdata/line-protocol/v2": {"pkg/report"},
	"github.com/nicholas-fedor/shoutrrr":     {"agent/notify/delivery"},
	"github.com/prometheus/client_golang":    {"agent/web/metrics"},
	"github.com/prometheus/common":           {"agent/web/metrics"},
	"github.com/valyala/fasthttp":            {"pkg/api/server"},
	"github.com/yuin/goldmark":               {"packaging/manual"},
	"go.etcd.io/bbolt":                       {"agent/list/store"},
	"golang.org/x/net":                       {"agent/probe/echo"},
	"golang.org/x/sync":                      {"pkg/api", "agent/list/consensus", "agent/list/replica", "agent/daemon", "agent/watch"},
	"golang.org/x/sys":                       {"agent/probe/echo", "agent/host"},
	"golang.org/x/term":                      {"agent/cli", "check"},
	"golang.org/x/text":                      {"agent/admin/inventory", "pkg/report", "agent/list/backup"},
	"go.yaml.in/yaml/v3":                     {"agent/admin/inventory"},
}

// pkgInfo is what go list tells of a package.
type pkgInfo struct {
	ImportPath string
	Imports    []string
	Deps       []string
	Standard   bool
	Module     *struct{ Path string }
}

func goList(t *testing.T, args ...string) map[string]pkgInfo {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list", "-json"}, args...)...)
	cmd.Dir = ".."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	all := map[string]pkgInfo{}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkgInfo
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all[p.ImportPath] = p
	}
}

func TestImports(t *testing.T) {
	all := goList(t, "-deps", "./agent", "./check", "./packaging/...", "./pkg/...")
	ours := 0
	for path, p := range all {
		name, own := strings.CutPrefix(path, module+"/")
		if !own || name == "test/support/awatest" || name == "test/support/testlist" {
			continue
		}
		may, known := allowed[name]
		if !known {
			t.Errorf("%s is not in the table of packages: add it with what it may import", name)
			continue
		}
		ours++
		for _, i := range p.Imports {
			if dep, own := strings.CutPrefix(i, module+"/"); own {
				if dep != forAll && !slices.Contains(may, dep) {
					t.Errorf("%s imports %s, which the table doesn't allow", name, dep)
				}
			} else if lib := all[i].Module; lib != nil && !slices.Contains(owner[lib.Path], name) {
				t.Errorf("%s imports %s, which is left to %v", name, i, owner[lib.Path])
			}
		}
		if name == "pkg/awa" && slices.ContainsFunc(p.Imports, func(i string) bool { return !all[i].Standard }) {
			t.Errorf("pkg/awa imports more than the standard library: %v", p.Imports)
		}
	}
	if ours != len(allowed) {
		t.Errorf("%d of the %d packages in the table were looked at", ours, len(allowed))
	}
}
