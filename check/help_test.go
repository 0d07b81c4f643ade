package main

import (
	"regexp"
	"slices"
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

func TestHelp_shortFitsOneScreen(t *testing.T) {
	_, short, _ := parse([]string{"-h"})
	lines := strings.Split(strings.TrimSuffix(short, "\n"), "\n")
	if len(lines) > 40 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 }) {
		t.Errorf("-h has %d lines, want at most 40 of 80 columns:\n%s", len(lines), short)
	}
	if !strings.Contains(short, "check_awa --help") || !strings.Contains(short, "check_awa --watch") {
		t.Errorf("-h lacks --help or the examples:\n%s", short)
	}
	for _, flag := range regexp.MustCompile(`--[a-z-]+`).FindAllString(short, -1) {
		if !parses([]string{flag}) && !parses([]string{flag, "1"}) {
			t.Errorf("-h names %s, which is not a flag", flag)
		}
	}
}

func TestHelp_longHasEveryFlag(t *testing.T) {
	for _, args := range []string{"--help", "help", "-h --help"} {
		_, help, _ := parse(strings.Fields(args))
		for _, f := range newParser(new(flags)).Model.Flags {
			if !strings.Contains(help, " --"+f.Name) {
				t.Errorf("check_awa %s lacks --%s", args, f.Name)
			}
		}
	}
}
