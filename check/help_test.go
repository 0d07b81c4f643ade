package main

import (
	"strings"
	"testing"
)

func TestExplain_oneDefaultForEachFlag(t *testing.T) {
	program := newParser(new(flags)).Model
	explain(program)
	for _, f := range program.Flags {
		defaults := strings.Count(f.Help, "Default:")
		lacksDefault := defaults == 0 && f.PlaceHolder == "RANGE"
		if defaults > 1 || lacksDefault {
			t.Errorf("--%s has %d defaults: %s", f.Name, defaults, f.Help)
		}
	}
}
