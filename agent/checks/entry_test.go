package checks

import (
	"reflect"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestEntry_JSON(t *testing.T) {
	for want, entry := range map[string]Entry{
		`"ls 'a&b' *"`: {Command: "ls 'a&b' *"},
		`{"command": "ls *", "interval": "5m", "attempts": 1}`: {Command: "ls *", Interval: "5m", Attempts: new(1)},
		`{"args": ["echo", ",\n\t", ""], "timeout": "2s"}`:     {Args: []string{"echo", ",\n\t", ""}, Timeout: "2s"},
	} {
		got, err := ReadEntry([]byte(entry.JSON()))
		if entry.JSON() != want || err != nil || !reflect.DeepEqual(got, entry) {
			t.Errorf("%+v is written as %s and read as %+v (%v), want %s", entry, entry.JSON(), got, err, want)
		}
	}
}

func TestEntry_Check_commandInAnObject(t *testing.T) {
	got, err := Entry{Command: "echo /et*", Interval: "5m"}.Check("a")
	testaid.NoError(t, err)
	if result := got.run(t.Context()); result.Text != "/etc" {
		t.Errorf("the result is %+v, want the expanded wildcard", result)
	}
	if _, err := (Entry{Command: "true", Args: []string{"false"}}).Check("a"); err == nil {
		t.Error("command and args together are accepted")
	}
}
