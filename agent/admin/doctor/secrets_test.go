package doctor

import "testing"

func TestLoopbackAgent(t *testing.T) {
	for agents, want := range map[string]string{
		`["127.0.0.1"]`:         "127.0.0.1:25483",
		`["127.0.0.1:7"]`:       "127.0.0.1:7",
		`["127.0.0.1", "web2"]`: "",
		`["web2"]`:              "",
		``:                      "",
	} {
		if got := loopbackAgent([]byte(agents)); got != want {
			t.Errorf("%s: got %q, want %q", agents, got, want)
		}
	}
}
