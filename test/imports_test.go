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
	"pkg/awatest/testaid":   {},
	"pkg/words":             {"pkg/awa"},
	"pkg/diagnosis":         {"pkg/awa"},
	"pkg/host":              {"pkg/awa"},
	"pkg/backoff":           {},
	"pkg/ratelog":           {},
	"pkg/consensus":         {"pkg/awa", "pkg/diagnosis", "pkg/backoff", "pkg/ratelog"},
	"pkg/store":             {"pkg/awa", "pkg/backup"},
	"pkg/backup":            {"pkg/awa"},
	"pkg/api":               {"pkg/awa", "pkg/api/internal/wire"},
	"pkg/api/internal/wire": {"pkg/awa"},
	"pkg/api/server":        {"pkg/awa", "pkg/api/internal/wire", "pkg/ratelog"},
	"pkg/replica":           {"pkg/awa", "pkg/diagnosis", "pkg/backoff", "pkg/backup", "pkg/command", "pkg/consensus"},
	"pkg/echo":              {"pkg/awa"},
	"pkg/probe":             {"pkg/awa"},
	"pkg/watch":             {"pkg/awa", "pkg/diagnosis", "pkg/probe"},
	"pkg/report":            {"pkg/awa", "pkg/diagnosis"},
	"pkg/web/metrics":       {"pkg/awa", "pkg/diagnosis"},
	"pkg/events":            {"pkg/awa", "pkg/diagnosis"},
	"pkg/delivery":          {"pkg/awa"},
	"pkg/notify":            {"pkg/awa", "pkg/delivery", "pkg/command", "pkg/diagnosis", "pkg/events", "pkg/ratelog"},
	"pkg/web/page":          {"pkg/awa", "pkg/report"},
	"pkg/trust":             {"pkg/awa"},
	"pkg/inventory":         {"pkg/awa"},
	"pkg/command":           {"pkg/awa", "pkg/host"},
	"pkg/checks":            {"pkg/awa", "pkg/command"},
	"pkg/conf":              {"pkg/awa"},
	"pkg/daemon": {"pkg/awa", "pkg/diagnosis", "pkg/store", "pkg/api", "pkg/api/server", "pkg/consensus", "pkg/replica",
		"pkg/watch", "pkg/checks", "pkg/trust", "pkg/web", "pkg/answer", "pkg/events", "pkg/notify", "pkg/host",
		"pkg/probe", "pkg/echo", "pkg/delivery"},
	"pkg/answer": {"pkg/awa", "pkg/diagnosis", "pkg/store", "pkg/api/server", "pkg/replica", "pkg/watch", "pkg/checks",
		"pkg/ratelog", "pkg/events", "pkg/notify", "pkg/host"},
	"pkg/web":      {"pkg/awa", "pkg/api/server", "pkg/events", "pkg/report", "pkg/web/metrics", "pkg/web/page"},
	"pkg/recovery": {"pkg/awa", "pkg/consensus", "pkg/diagnosis", "pkg/store", "pkg/trust"},
	"pkg/doctor":   {"pkg/awa", "pkg/checks", "pkg/command", "pkg/notify", "pkg/diagnosis", "pkg/trust"},
	"agent/cli": {"pkg/awa", "pkg/store", "pkg/api", "pkg/backoff", "pkg/conf", "pkg/daemon", "pkg/doctor", "pkg/host",
		"pkg/events", "pkg/checks", "pkg/command", "pkg/diagnosis", "pkg/inventory", "pkg/notify", "pkg/recovery", "pkg/trust",
		"pkg/backup", "pkg/delivery"},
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
	"github.com/goccy/go-json": {"pkg/api", "pkg/api/internal/wire", "pkg/api/server", "pkg/consensus",
		"pkg/replica", "pkg/report", "pkg/web/metrics", "pkg/notify", "agent/cli", "check"},
	"github.com/hashicorp/go-hclog":          {"pkg/consensus"},
	"github.com/hashicorp/raft":              {"pkg/consensus"},
	"github.com/influxdata/line-protocol/v2": {"pkg/report"},
	"github.com/nicholas-fedor/shoutrrr":     {"pkg/delivery"},
	"github.com/prometheus/client_golang":    {"pkg/web/metrics"},
	"github.com/prometheus/common":           {"pkg/web/metrics"},
	"github.com/valyala/fasthttp":            {"pkg/api/server"},
	"github.com/yuin/goldmark":               {"packaging/manual"},
	"go.etcd.io/bbolt":                       {"pkg/store"},
	"golang.org/x/net":                       {"pkg/echo"},
	"golang.org/x/sync":                      {"pkg/api", "pkg/consensus", "pkg/replica", "pkg/daemon", "pkg/watch"},
	"golang.org/x/sys":                       {"pkg/echo", "pkg/host"},
	"golang.org/x/term":                      {"agent/cli", "check"},
	"golang.org/x/text":                      {"pkg/inventory", "pkg/report", "pkg/backup"},
	"go.yaml.in/yaml/v3":                     {"pkg/inventory"},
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
		if !own || name == "pkg/awatest" || name == "pkg/awatest/testlist" {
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
