package scripts

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// Nobody would notice a renamed target until the weekend.
func TestWeeklyWorkflow_namesTargetsOfTheMakefile(t *testing.T) {
	var workflow struct {
		Jobs map[string]struct {
			Strategy struct{ Matrix struct{ Target []string } }
		}
	}
	testaid.NoError(t, yaml.Unmarshal([]byte(rig.FileText(t, "../../.github/workflows/weekly.yml")), &workflow))
	commands := workflow.Jobs["suite"].Strategy.Matrix.Target
	if len(commands) == 0 {
		t.Fatal("weekly.yml runs no suite")
	}
	for _, command := range commands {
		target, _, _ := strings.Cut(command, " ")
		if !strings.Contains(rig.FileText(t, "../../Makefile"), "\n"+target+":") {
			t.Errorf("weekly.yml runs make %s, which the Makefile lacks", target)
		}
	}
}
