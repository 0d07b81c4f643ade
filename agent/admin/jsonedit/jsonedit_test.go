package jsonedit

import "testing"

func TestInsert(t *testing.T) {
	for before, want := range map[string]string{
		"{}\n":                   `{"first": true}` + "\n",
		"{ }":                    `{"first": true}`,
		`{"a": 1}`:               `{"first": true, "a": 1}`,
		"\ufeff{\n  \"a\": 1\n}": "\ufeff{\n  \"first\": true,\n  \"a\": 1\n}",
	} {
		if got := string(Insert([]byte(before), "first", "true")); got != want {
			t.Errorf("%q becomes %q, want %q", before, got, want)
		}
	}
}
