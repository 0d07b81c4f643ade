package localchecks

import (
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestWith(t *testing.T) {
	const alone = "{\n    \"a\": \"new\"\n  }"
	for name, test := range map[string]struct{ before, want string }{
		"no checks":        {`{"first": true}`, `{"checks": ` + alone + `, "first": true}`},
		"empty checks":     {`{"checks": { }}`, `{"checks": ` + alone + `}`},
		"null":             {`{"checks": null}`, `{"checks": ` + alone + `}`},
		"another check":    {`{"checks": {"b": "x"}}`, `{"checks": {"a": "new", "b": "x"}}`},
		"a comment":        {`{"checks": {"#a": "x"}}`, `{"checks": {"a": "new", "#a": "x"}}`},
		"the same name":    {`{"checks": {"b": "x", "a": {"args": 1}}}`, `{"checks": {"b": "x", "a": "new"}}`},
		"in a second key":  {`{"checks": {"b": "x"}, "checks": {"a": "x"}}`, `{"checks": {"b": "x"}, "checks": {"a": "new"}}`},
		"the name twice":   {`{"checks": {"a": "x", "b": "x", "a": "y"}}`, `{"checks": {"a": "new", "b": "x"}}`},
		"a label's name":   {`{"labels": {"a": "x"}, "checks": {"b": "a"}}`, `{"labels": {"a": "x"}, "checks": {"a": "new", "b": "a"}}`},
		"not an object":    {`{"checks": ["true"]}`, ""},
		"object in a text": {`{"checks": "{\"a\": \"x\"}"}`, ""},
	} {
		got, err := with([]byte(test.before), "a", `"new"`)
		if string(got) != test.want || (err != nil) != (test.want == "") {
			t.Errorf("%s: got %s (%v), want %s", name, got, err, test.want)
		}
	}
}

func TestWithout_undoesWith(t *testing.T) {
	for _, before := range []string{
		"{}\n",
		`{"first": true}`,
		"\ufeff{\r\n\t\"#\": \"Größe\",\r\n\t\"join\": [ \"web1\" ]\r\n}\r\n",
		"{\n  \"checks\": {\n    \"b\": \"x\"\n  },\n  \"checks\": {}\n}",
		`{"checks": {"#": "why"}}`,
	} {
		added, err := with([]byte(before), "a", `"true"`)
		testaid.NoError(t, err)
		if Entries(added)["a"].Command != "true" {
			t.Errorf("%q lacks the check", added)
		}
		if got, err := without(added, "a"); string(got) != before || err != nil {
			t.Errorf("%q becomes %q (%v)", before, got, err)
		}
	}
}
