package doctor

import (
	"encoding/json"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestSet_keepsUnreadSettings(t *testing.T) {
	s := Server{ConfigFile: "/a.json", Broken: true}
	if got, want := s.Set("my_host", "b"), `vi /a.json # set "my_host": "b"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestInspectKey_leavesAnotherProgramsKey(t *testing.T) {
	e := &exam{Server: newWorld(1).server(t), unit: func() unit { return unit{} }}
	e.KeyFile = filepath.Join(t.TempDir(), "tls.key")
	e.Settings = map[string]json.RawMessage{"key_file": []byte(`"tls.key"`)}
	testaid.NoError(t, os.WriteFile(e.KeyFile, []byte("-----BEGIN PRIVATE KEY-----\n"), 0o640))
	found := e.inspectKey(t.Context())
	if !slices.Equal(found[0].Commands, []string{e.Edit("key_file")}) {
		t.Errorf("it says %s", print(found))
	}
}

func TestGroupsMissingIn(t *testing.T) {
	root, err := user.LookupGroupId("0")
	testaid.NoError(t, err)
	for status, want := range map[string]string{
		"Name:\ta\nGroups:\t10 20 \nNStgid:\t0\n": root.Name,
		"Name:\ta\nGroups:\t0 10 20 \n":           "",
		"":                                        "",
	} {
		if got := strings.Join(User{GID: 7}.groupsMissingIn(status, []uint32{0, 7}), " "); got != want {
			t.Errorf("%q lacks %q, want %q", status, got, want)
		}
	}
}
