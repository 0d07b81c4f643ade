package checks

import (
	"reflect"
	"testing"
)

func TestConfig_commentInACheck(t *testing.T) {
	const text = `{"a": {"#": "why", "args": ["true"], "#interval": "5s", "Attempts": 1}}`
	want := mustParse(t, `{"a": {"args": ["true"], "attempts": 1}}`)
	if got := mustParse(t, text); !reflect.DeepEqual(got, want) {
		t.Errorf("the checks %s are %+v, want %+v", text, got, want)
	}
}
