package releases

import (
	"slices"
	"testing"
)

func TestTested(t *testing.T) {
	t.Setenv("AWA_TEST_RELEASE", "")
	all := All()
	want := slices.Concat([]string{"d12ac39", "ce9a265", "bbdfedb", "ed740e50"}, all[len(all)-2:], []string{"today"})
	if got := Tested(append(All(), "today")); !slices.Equal(got, want) {
		t.Errorf("Tested returns %v, want %v", got, want)
	}
	t.Setenv("AWA_TEST_RELEASE", "1")
	if got := Tested(all); !slices.Equal(got, All()) {
		t.Errorf("for a release, Tested returns %v, want %v", got, All())
	}
}
