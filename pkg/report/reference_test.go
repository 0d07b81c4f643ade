package report

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const referenceFile = "../../docs/reference/fields.md"

func readReference(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestReference_influx compares the reference with the table of measurements. With -update, it rewrites the reference
// from "Every point" to the end of that section.
func TestReference_influx(t *testing.T) {
	var want strings.Builder
	want.WriteString(describe("Every point", "These keys are omitted only if no agent answered.", keysOf(commonColumns)))
	for _, m := range measurements {
		want.WriteString(describe("`"+m.name+"`", m.help, m.keys))
	}
	want.WriteString(describeLabels())
	text := readReference(t)
	start := strings.Index(text, "### Every point\n")
	end := strings.Index(text, "## JSON keys\n")
	switch {
	case start < 0 || end < start:
		t.Fatalf("%s lacks the heading \"Every point\" or \"JSON keys\"", referenceFile)
	case flag.Lookup("update").Value.String() == "true":
		if err := os.WriteFile(referenceFile, []byte(text[:start]+want.String()+text[end:]), 0o644); err != nil {
			t.Fatal(err)
		}
	case text[start:end] != want.String():
		t.Errorf("%s differs from the table of measurements: run make manual", referenceFile)
	}
}

// describe returns a part of the reference.
func describe(heading, help string, keys []columnKey) string {
	var b strings.Builder
	fmt.Fprintf(&b, "### %s\n\n%s\n\n| Key | Type | Meaning |\n|---|---|---|\n", heading, help)
	for _, k := range keys {
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", k.name, k.kind, k.help)
	}
	return b.String() + "\n"
}

// describeLabels returns the part of the reference about the tags of labels.
func describeLabels() string {
	var unreserved []string
	for _, k := range nodeKeys {
		if k.isUnreserved {
			unreserved = append(unreserved, "`"+k.name+"`")
		}
	}
	return "### Labels as tags\n\n" +
		"A label's tag gets the prefix `label_` if the label is named `time`, starts with `label_`, " +
		"or is named like a tag or field of `awa_node`.\n" +
		"These names get no prefix, so avoid them as labels: " + strings.Join(unreserved, ", ") + ".\n\n"
}

// TestReference_json requires a row for each key of the output. A key of an inner object can instead be named in the row
// of an object that contains it.
func TestReference_json(t *testing.T) {
	rows := jsonRows(readReference(t))
	paths := jsonPaths(reflect.TypeFor[object](), "")
	for _, path := range paths {
		if !isDocumented(path, rows) {
			t.Errorf("%s lacks the JSON key %s", referenceFile, path)
		}
	}
	for path := range rows {
		if !slices.Contains(paths, path) {
			t.Errorf("%s has the JSON key %s, which is never written", referenceFile, path)
		}
	}
}

// jsonRows returns the meanings in the section about JSON, by each path in the first column.
func jsonRows(reference string) map[string]string {
	_, section, _ := strings.Cut(reference, "\n## JSON keys\n")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| (`.*?`) \\| (.*) \\|$").FindAllStringSubmatch(section, -1) {
		for path := range strings.SplitSeq(row[1], ", ") {
			rows[strings.Trim(path, "`")] = row[2]
		}
	}
	return rows
}

// jsonPaths returns all keys that a value of a type can have, such as nodes.loss.percent.
func jsonPaths(typ reflect.Type, prefix string) (paths []string) {
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return jsonPaths(typ.Elem(), prefix)
	case reflect.Struct:
		for f := range typ.Fields() {
			key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch {
			case f.Anonymous && key == "":
				paths = append(paths, jsonPaths(f.Type, prefix)...)
			case f.IsExported() && key != "-":
				paths = append(paths, prefix+key)
				paths = append(paths, jsonPaths(f.Type, prefix+key+".")...)
			}
		}
	}
	return paths
}

func isDocumented(path string, rows map[string]string) bool {
	isCleared := path == "nodes.uid" || path == "nodes.changed" // by objectNodes
	if rows[path] != "" || isCleared {
		return true
	}
	keys := strings.Split(path, ".")
	for depth := len(keys) - 1; depth > 0; depth-- {
		if meaning, ok := rows[strings.Join(keys[:depth], ".")]; ok {
			return strings.Contains(meaning, "`"+keys[len(keys)-1]+"`")
		}
	}
	return false
}
