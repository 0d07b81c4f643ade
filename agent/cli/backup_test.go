package cli

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"unicode/utf16"

	"are-we-alive/agent/list/backup"
	"are-we-alive/agent/server"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/test/support/testaid"
)

// growingAgent is an agent whose list gains a change with every request.
type growingAgent struct {
	server.Agent
	mu      sync.Mutex
	host    string // of its nodes
	port    string
	changes []awa.Change
}

func (g *growingAgent) grow(n int) {
	for range n {
		id := uint64(len(g.changes)) + 1
		g.changes = append(g.changes, awa.Change{ID: id, Action: awa.Create,
			Data: fmt.Sprintf(`{"id":%d,"name":"n%d","host":%q,"port":%q}`, id, id, cmp.Or(g.host, "h"), cmp.Or(g.port, "1"))})
	}
}

func (g *growingAgent) Self() awa.Self {
	g.mu.Lock()
	defer g.mu.Unlock()
	self := awa.Self{Cluster: "c", History: awa.History{Epoch: 1, ID: "ab"}, State: uint64(len(g.changes))}
	g.grow(1)
	return self
}

func (g *growingAgent) Changes(since uint64, limit int) ([]awa.Change, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := g.changes[min(since, uint64(len(g.changes))):]
	return all[:min(limit, len(all))], nil
}

func (g *growingAgent) Nodes() (awa.NodeSet, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	l, err := awa.Replay(g.changes)
	if err != nil {
		return awa.NodeSet{}, err
	}
	return awa.NodeSet{Cluster: "c", History: awa.History{Epoch: 1, ID: "ab"}, State: l.State(), Nodes: l.Nodes()}, nil
}

// A backup is consistent even if the list is edited while it is saved, in one page or in several.
func TestBackup(t *testing.T) {
	for _, n := range []int{0, 1, api.MaxChanges - 1, api.MaxChanges, 3*api.MaxChanges + 7} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			agent := &growingAgent{}
			agent.grow(n)
			addr := testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
			file := filepath.Join(t.TempDir(), "list.json")
			out, errs := &bytes.Buffer{}, &bytes.Buffer{}
			if code := run(t.Context(), []string{"backup", file, "--agent", addr}, nil, out, errs); code != 0 {
				t.Fatalf("backup: exit code %d, want 0: %s%s", code, out, errs)
			}
			set, err := backup.Read(file)
			if err != nil || set.State < uint64(n) || set.State != uint64(len(set.Changes)) {
				t.Errorf("%v: %d changes of state %d", err, len(set.Changes), set.State)
			}
			if code := run(t.Context(), []string{"backup", file, "--agent", addr}, nil, out, errs); code != 1 {
				t.Errorf("over an existing file: %d", code)
			}
		})
	}
}

// A backup can go through a pipe, as in awa-agent backup - | ssh … awa-agent restore -. The test also restores it in
// the forms in which other programs save it.
func TestBackup_standard(t *testing.T) {
	host, port, _ := net.SplitHostPort(testaid.FreeAddr(t)) // restore checks whether the cluster runs
	agent := &growingAgent{host: host, port: port}
	agent.grow(3)
	addr := testaid.Serve(t, server.NewServer(server.Config{Agent: agent, Log: slog.New(slog.DiscardHandler)}))
	t.Chdir(t.TempDir())
	code, list, says := runCommand(t, "DIR", "backup", "-", "--agent", addr)
	if code != 0 || !strings.HasPrefix(says, "Saved the list of cluster c at change ") || !strings.HasSuffix(says,
		" to standard output.\n") {
		t.Fatalf("exit code %d, %q", code, says)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the working directory holds %v, %v; want no files", files, err)
	}
	packed := &bytes.Buffer{}
	w := gzip.NewWriter(packed)
	w.Write([]byte(list))
	w.Close()
	wide := func(order binary.AppendByteOrder, text string) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	for name, text := range map[string]string{
		"as it is": list, "marked": "\ufeff" + list, "compressed": packed.String(),
		"UTF-16":      wide(binary.LittleEndian, "\ufeff"+list),
		"UTF-16, big": wide(binary.BigEndian, "\ufeff"+list),
	} {
		t.Run(name, func(t *testing.T) {
			out, errs := &bytes.Buffer{}, &bytes.Buffer{}
			args := []string{"restore", "-", "--key-file", "", "--data-dir", filepath.Join(t.TempDir(), "data")}
			if code := run(t.Context(), args, strings.NewReader(text), out, errs); code != 0 {
				t.Errorf("exit code %d, %s%s", code, out, errs)
			}
		})
	}
	out, errs := &bytes.Buffer{}, &bytes.Buffer{}
	half := []string{"restore", "-", "--key-file", "", "--data-dir", filepath.Join(t.TempDir(), "data")}
	if code := run(t.Context(), half, strings.NewReader(list[:len(list)/2]), out,
		errs); code != 1 || errs.String() != "awa-agent: standard input is not a backup of a node list, or is damaged: "+
		"nothing was changed\n" {
		t.Errorf("half of it: exit code %d, %s%s", code, out, errs)
	}
}

// With - as the file name, a key goes to standard output, not to a file named -.
func TestKey_standard(t *testing.T) {
	t.Chdir(t.TempDir())
	code, out, errs := runCommand(t, "DIR", "key", "new", "-")
	if _, err := trust.ParseKeys("it", []byte(out)); err != nil || code != 0 || errs != "" {
		t.Errorf("exit code %d, %v, %s", code, err, errs)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the working directory holds %v, %v; want no files", files, err)
	}
}
