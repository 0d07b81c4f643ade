package command

import (
	"os"
	"strings"
	"testing"
)

func TestCheckAs_namesNoArgument(t *testing.T) {
	for program, want := range map[string]string{
		"/bin/true --token SECRET":     "/bin/true",
		"curl http://127.0.0.1/SECRET": "curl",
		"https://127.0.0.1/SECRET":     "https",
		"TOKEN=SECRET /bin/true":       "TOKEN",
	} {
		err := CheckAs(program, os.Geteuid())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("CheckAs(%q) = %v, want an error with only the name %s", program, err, want)
		}
	}
}
