package words

import (
	"slices"
	"testing"
)

func TestAdvice_Steps(t *testing.T) {
	advice := Advice{On: "db1", Do: RunInOrder("sudo rm /tmp/a", "rmdir /tmp", "awa-agent node remove db1")}
	want := []Step{
		{Purpose: "Delete the file", On: "db1", Command: "sudo rm /tmp/a"},
		{Purpose: "Run", On: "db1", Command: "rmdir /tmp"},
		{Purpose: "Remove the node", On: "db1", Command: "awa-agent node remove db1", Edits: true},
	}
	if got := advice.Steps(); !slices.Equal(got, want) || !advice.IsOnlySteps() {
		t.Errorf("got %v, want only %v", got, want)
	}
	for _, do := range []string{"if this lasts, " + advice.Do, advice.Do + ", or wait", "free disk space"} {
		if (Advice{Do: do}).IsOnlySteps() {
			t.Errorf("%q says more than its steps", do)
		}
	}
}
