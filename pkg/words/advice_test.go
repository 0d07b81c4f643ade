package words

import (
	"slices"
	"testing"
)

func TestAdvise(t *testing.T) {
	remove := Step{Purpose: "Delete the file", Command: "rm '/tmp/{step}'"}
	edit := Step{Purpose: "Remove the node", Command: "awa-agent node remove db1", Edits: true}
	advice := Advise("run {step}", remove).And(", then {step}", edit)
	advice.On = "db1"
	if got := advice.String(); got != "On db1, run rm '/tmp/{step}', then awa-agent node remove db1" {
		t.Errorf("the advice reads %q", got)
	}
	remove.On = "db1"
	edit.On = "db1"
	if got, want := advice.Steps(), []Step{remove, edit}; !slices.Equal(got, want) || !advice.IsOnlySteps() {
		t.Errorf("got %v, want only %v", got, want)
	}
	for _, more := range []Advice{Advise("if this lasts, run {step}", edit), advice.And(", or wait"), Advise("wait")} {
		if more.IsOnlySteps() {
			t.Errorf("%q says more than its steps", more)
		}
	}
}
