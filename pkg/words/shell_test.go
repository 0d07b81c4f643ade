package words

import (
	"os/exec"
	"testing"
)

func TestShellWord(t *testing.T) {
	for _, word := range []string{"rack=r1", "", "a b", `it's "$HOME"; \ * ~ {a,b} #`, "`true`"} {
		out, err := exec.Command("sh", "-c", "printf '[%s]' "+ShellWord(word)).Output()
		if err != nil || string(out) != "["+word+"]" {
			t.Errorf("the shell reads %q as %s (%v)", word, out, err)
		}
	}
	if got := ShellWord("=ls"); got != "'=ls'" {
		t.Errorf("zsh would expand %s", got)
	}
}
