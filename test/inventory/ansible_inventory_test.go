//go:build system

package inventory

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/agent/admin/inventory"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// inventoriesPerRun is how many files one run of ansible-inventory reads, because it starts slowly.
const inventoriesPerRun = 20

// TestAnsibleInventory compares our readers with ansible-inventory. Each seed writes one inventory.
func TestAnsibleInventory(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ansible-inventory"); err != nil {
		testaid.Skip(t, "ansible-inventory is not installed: test/install-debian.sh ansible-core")
	}
	seeds := testaid.Seeds(t, 2*inventoriesPerRun)
	for first := 0; first < seeds; first += inventoriesPerRun {
		t.Run(fmt.Sprint("from seed ", first), func(t *testing.T) {
			compareInventories(t, first, min(seeds, first+inventoriesPerRun))
		})
	}
}

// compareInventories checks the seeds in [first, end). Their files share no host or group, except for the built-in
// groups, which have the same variables in each file.
func compareInventories(t *testing.T, first, end int) {
	dir := t.TempDir()
	builtIn := newInventoryWriter(first, 1).builtInGroups()
	var args []string
	got := map[string]string{}
	files := map[string]string{} // by host
	for seed := first; seed < end; seed++ {
		w := newInventoryWriter(seed, 0)
		groups := w.groups(builtIn)
		extension := ".ini"
		format := w.ini
		if seed%2 == 1 {
			extension = ".yml"
			format = w.yaml
		}
		text := format(groups)
		path := filepath.Join(dir, fmt.Sprint(seed, extension))
		rig.Write(t, path, text)
		args = append(args, "-i", path)
		for name, server := range readInventory(t, text) {
			got[name] = server
			files[name] = text
		}
	}
	listed := runAnsibleInventory(t, dir, args...)
	want := listedServers(t, listed)
	compareServers(t, "the files", got, want, files)
	compareServers(t, "--list", readInventory(t, listed), want, files)
	if first == 0 {
		exported := runAnsibleInventory(t, dir, append(args, "--export")...)
		compareServers(t, "--list --export", readInventory(t, exported), want, files)
	}
}

func compareServers(t *testing.T, what string, got, want, files map[string]string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			t.Fatalf("from %s, %s is %q, but Ansible has %q:\n%s", what, name, got[name], want[name], files[name])
		}
	}
	if len(got) != len(want) {
		t.Fatalf("from %s, there are %d servers, but Ansible has %d", what, len(got), len(want))
	}
}

// readInventory returns the address, port and groups of each server, as we read them.
func readInventory(t *testing.T, text string) map[string]string {
	t.Helper()
	list, err := inventory.Read(strings.NewReader(text))
	if err != nil {
		t.Fatalf("Read: %v, want no error for\n%s", err, text)
	}
	servers := map[string]string{}
	for _, s := range list.Servers {
		servers[s.Name] = fmt.Sprintf("%s port %s %v", s.Host, awa.PortsText(s.Ports), s.Groups)
	}
	return servers
}

func runAnsibleInventory(t *testing.T, dir string, args ...string) string {
	t.Helper()
	config := filepath.Join(dir, "ansible.cfg")
	rig.Write(t, config, "[inventory]\nenable_plugins=yaml,ini\nany_unparsed_is_failed=true\n")
	cmd := exec.CommandContext(t.Context(), "ansible-inventory", append(args, "--list")...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "ANSIBLE_CONFIG="+config, "ANSIBLE_HOME="+dir, "LC_ALL=C.UTF-8")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("ansible-inventory: %v\n%s", err, &stderr)
	}
	return string(out)
}

// listedServers is like readInventory for the output of ansible-inventory --list, without our readers.
func listedServers(t *testing.T, listed string) map[string]string {
	t.Helper()
	var top map[string]struct {
		Hosts, Children []string
		Hostvars        map[string]map[string]any
	}
	testaid.NoError(t, json.Unmarshal([]byte(listed), &top))
	groupsOf := map[string][]string{}
	var walk func(group string, path []string)
	walk = func(group string, path []string) {
		if group != "all" && group != "ungrouped" {
			path = append(slices.Clip(path), group)
		}
		for _, host := range top[group].Hosts {
			groupsOf[host] = append(groupsOf[host], path...)
		}
		for _, child := range top[group].Children {
			walk(child, path)
		}
	}
	walk("all", nil)
	servers := map[string]string{}
	for host, groups := range groupsOf {
		value := func(name string) string {
			switch v := top["_meta"].Hostvars[host][name].(type) {
			case nil:
				return ""
			case map[string]any:
				return fmt.Sprint(v["__ansible_unsafe"])
			default:
				return fmt.Sprint(v)
			}
		}
		address := cmp.Or(value("ansible_ssh_host"), value("ansible_host"), host)
		port := cmp.Or(value("ansible_ssh_port"), value("ansible_port"))
		slices.Sort(groups)
		servers[strings.ReplaceAll(host, ":", "-")] = fmt.Sprintf("%s port %s %v", address, port, slices.Compact(groups))
	}
	return servers
}

// writtenGroup is a group of a generated inventory.
type writtenGroup struct {
	name     string
	hosts    []writtenHost
	children []string
	vars     []writtenVar
}

type writtenHost struct {
	pattern string
	vars    []writtenVar
}

// writtenVar is a variable whose value has no quotes yet. "" is null.
type writtenVar struct{ name, value string }

// inventoryWriter generates an inventory from a seed.
type inventoryWriter struct {
	*rand.Rand
	seed    int
	anchors int
}

func newInventoryWriter(seed int, stream uint64) *inventoryWriter {
	return &inventoryWriter{Rand: rand.New(rand.NewPCG(uint64(seed), stream)), seed: seed}
}

func (w *inventoryWriter) pick(choices ...string) string { return choices[w.IntN(len(choices))] }

func (w *inventoryWriter) builtInGroups() []writtenGroup {
	return []writtenGroup{{name: "all", vars: w.vars()}, {name: "ungrouped", vars: w.vars()}}
}

// groups returns groups in random order. They form no cycle.
func (w *inventoryWriter) groups(builtIn []writtenGroup) []writtenGroup {
	groups := slices.Clone(builtIn)
	for _, n := range w.Perm(2 + w.IntN(6)) {
		g := writtenGroup{name: fmt.Sprintf("%s%d_%d", w.pick("g", "G", "g-", "g."), w.seed, n), vars: w.vars()}
		if w.IntN(3) > 0 {
			g.vars = append(g.vars, writtenVar{"ansible_group_priority", w.pick("0", "2", "10", "-1")})
		}
		for _, earlier := range groups[len(builtIn):] {
			if w.IntN(4) == 0 {
				g.children = append(g.children, earlier.name)
			}
		}
		groups = append(groups, g)
	}
	if w.IntN(3) == 0 {
		groups[0].children = []string{groups[len(builtIn)].name}
	}
	shared := writtenHost{pattern: fmt.Sprintf("shared%d", w.seed)} // its groups alone decide its variables
	for i := range groups {
		for range 1 + w.IntN(2) {
			groups[i].hosts = append(groups[i].hosts, writtenHost{pattern: w.pattern(), vars: w.vars()})
		}
		if w.IntN(4) > 0 {
			groups[i].hosts = append(groups[i].hosts, shared)
		}
	}
	w.Shuffle(len(groups), func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
	return groups
}

// pattern returns one of a few patterns that overlap, so that hosts are in several groups.
func (w *inventoryWriter) pattern() string {
	port := w.pick("", "", "", ":2201", ":2202")
	switch w.IntN(10) {
	case 0:
		address := fmt.Sprintf("fd00:%d::%s", 1+w.seed%9999, w.pick("1", "[1:2]", "[a:b]"))
		if port == "" {
			return address
		}
		return "[" + address + "]" + port
	case 1:
		return fmt.Sprintf("127.%d.%d.%s%s", 1+w.seed/256, w.seed%256, w.pick("1", "[1:3]"), port)
	case 2:
		return fmt.Sprintf("h%d-%s", w.seed, w.pick("[:2]", "[:4:2]")) // Ansible takes no port after these
	case 3:
		return fmt.Sprintf("h%d-%s%s", w.seed, w.pick("[08:11:3]", "[A:C]", "[y:B:2]", "[1:2]-[a:b].example"), port)
	}
	return fmt.Sprintf("h%d-%s%s", w.seed, w.pick("1", "2", "B", "[1:3]"), port)
}

func (w *inventoryWriter) vars() []writtenVar {
	all := []writtenVar{
		{"ansible_host", fmt.Sprintf(w.pick("127.0.0.%d", "n%d.example", "fd00::%d"), 2+w.IntN(200))},
		{"ansible_port", fmt.Sprint(1 + w.IntN(9999))},
		{w.pick("note", "node-role"), w.pick("rack #4", "a ansible_port=1", "x;y", "{{ z }}", "[1:2]", "é")},
	}
	switch w.IntN(12) {
	case 0:
		all[0].name = "ansible_ssh_host"
	case 1:
		all[1].name = "ansible_ssh_port"
	case 2:
		all[w.IntN(2)].value = ""
	}
	w.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:w.IntN(len(all)+1)]
}

func (w *inventoryWriter) ini(groups []writtenGroup) string {
	var sections []string
	for _, g := range groups {
		hosts := "[" + g.name + w.pick("]\n", "] # hosts\n", ":hosts]\n", "]\n; h\n\n")
		for _, h := range g.hosts {
			hosts += w.pick("", "  ") + h.pattern
			for _, v := range h.vars {
				hosts += w.pick(" ", "\t") + v.name + "=" + w.shellWord(v.value)
			}
			hosts += w.pick("\n", "\n", " # it's ansible_port=1\n", "#old\n")
		}
		children := "[" + g.name + ":children]\n"
		for _, child := range g.children {
			children += child + w.pick("\n", " # child\n")
		}
		vars := "[" + g.name + ":vars]\n"
		for _, v := range g.vars {
			value := fmt.Sprintf(w.pick("%s", `"%s"`, "'%s' # old"), v.value)
			if v.value == "" {
				value = "None"
			}
			vars += v.name + w.pick("=", " = ") + value + "\n"
		}
		sections = append(sections, hosts+vars, children)
	}
	w.Shuffle(len(sections), func(i, j int) { sections[i], sections[j] = sections[j], sections[i] })
	return strings.Join(sections, "")
}

func (w *inventoryWriter) shellWord(value string) string {
	if value == "" {
		return w.pick("None", `"None"`)
	}
	escaped := strings.NewReplacer(" ", `\ `, "#", `\#`).Replace(value)
	return w.pick(escaped, `"`+value+`"`, "'"+value+"'", `"'`+value+`'"`, `"\"`+value+`\""`)
}

func (w *inventoryWriter) yaml(groups []writtenGroup) string {
	text := w.pick("", "---\n", "# servers\n")
	for _, g := range groups {
		text += g.name + ":\n  hosts:\n"
		for i, h := range g.hosts {
			if i == 0 || h.pattern != g.hosts[0].pattern {
				text += fmt.Sprintf("    %q:%s\n", h.pattern, w.yamlHostVars(h.vars))
			}
		}
		text += "  vars:\n"
		for _, v := range g.vars {
			text += "    " + w.yamlVar(v) + "\n"
		}
		text += "  children:\n"
		for _, child := range g.children {
			text += "    " + child + w.pick(":\n", ": {}\n", ":\n      vars: {ansible_port: 7}\n")
		}
	}
	return text
}

func (w *inventoryWriter) yamlHostVars(vars []writtenVar) string {
	var entries []string
	for _, v := range vars {
		entries = append(entries, w.yamlVar(v))
	}
	if w.anchors > 0 && w.IntN(3) == 0 {
		one := fmt.Sprint("*a", w.IntN(w.anchors))
		two := fmt.Sprintf("[%s, *a%d]", one, w.IntN(w.anchors))
		entries = slices.Insert(entries, w.IntN(len(entries)+1), "<<: "+w.pick(one, two))
	}
	if len(entries) == 0 {
		return ""
	}
	anchor := fmt.Sprint(" &a", w.anchors)
	w.anchors++
	return anchor + w.pick(" {"+strings.Join(entries, ", ")+"}", "\n      "+strings.Join(entries, "\n      "))
}

func (w *inventoryWriter) yamlVar(v writtenVar) string {
	switch {
	case v.value == "":
		return v.name + w.pick(": ~", ": null")
	case strings.HasSuffix(v.name, "_port") || strings.HasSuffix(v.name, "_priority"):
		return v.name + ": " + w.pick(v.value, `"`+v.value+`"`)
	}
	return v.name + ": " + fmt.Sprintf(w.pick(`"%s"`, "'%s'", `!unsafe "%s"`), v.value)
}
