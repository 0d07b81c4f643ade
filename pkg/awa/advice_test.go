package awa_test

import (
	"os/exec"
	"slices"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestAdvice_Steps(t *testing.T) {
	advice := awa.Advice{On: "db1", Do: awa.RunInOrder("sudo rm /tmp/a", "rmdir /tmp", "awa-agent node remove db1")}
	want := []awa.Step{
		{Purpose: "Delete the file", On: "db1", Command: "sudo rm /tmp/a"},
		{Purpose: "Run", On: "db1", Command: "rmdir /tmp"},
		{Purpose: "Remove the node", On: "db1", Command: "awa-agent node remove db1", Edits: true},
	}
	if got := advice.Steps(); !slices.Equal(got, want) || !advice.IsOnlySteps() {
		t.Errorf("got %v, want only %v", got, want)
	}
	for _, do := range []string{"if this lasts, " + advice.Do, advice.Do + ", or wait", "free disk space"} {
		if (awa.Advice{Do: do}).IsOnlySteps() {
			t.Errorf("%q says more than its steps", do)
		}
	}
}

func TestShellWord(t *testing.T) {
	for _, word := range []string{"rack=r1", "", "a b", `it's "$HOME"; \ * ~ {a,b} #`, "`true`"} {
		out, err := exec.Command("sh", "-c", "printf '[%s]' "+awa.ShellWord(word)).Output()
		if err != nil || string(out) != "["+word+"]" {
			t.Errorf("the shell reads %q as %s (%v)", word, out, err)
		}
	}
	if got := awa.ShellWord("=ls"); got != "'=ls'" {
		t.Errorf("zsh would expand %s", got)
	}
}
