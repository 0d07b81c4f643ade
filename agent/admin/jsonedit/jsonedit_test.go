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

func TestValue_Delete(t *testing.T) {
	for before, want := range map[string]string{
		`{"x": 1}`:                                  `{}`,
		"{\n  \"x\": {}\n}\n":                       "{}\n",
		`{"x": [1, 2] , "b": 2}`:                    `{"b": 2}`,
		`{"a": "x,", "x": 1, "b": 2}`:               `{"a": "x,", "b": 2}`,
		`{"a": "{", "\u0078": "}" }`:                `{"a": "{" }`,
		"\ufeff{\r\n\t\"a\": 1,\r\n\t\"x\": 2\r\n}": "\ufeff{\r\n\t\"a\": 1\r\n}",
	} {
		found, err := Find([]byte(before), "x")
		if err != nil || len(found) != 1 {
			t.Fatalf("Find(%q) = %v, %v", before, found, err)
		}
		if got := string(found[0].Delete([]byte(before))); got != want {
			t.Errorf("%q becomes %q, want %q", before, got, want)
		}
	}
}

func TestNested(t *testing.T) {
	for parent, want := range map[string]string{
		`{"a": 1}`:             "{\n    \"x\": 2\n  }",
		"{\n\n \"a\": 1\n}":    "{\n  \"x\": 2\n }",
		"{\r\n\t\"a\": 1\r\n}": "{\r\n\t\t\"x\": 2\r\n\t}",
	} {
		if got := Nested([]byte(parent), "x", "2"); got != want {
			t.Errorf("in %q, the object is %q, want %q", parent, got, want)
		}
	}
}
