package doctor

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// On a busy server the script starts late. It still gets as much time as the agent allows it.
func TestLook_scriptOutlastsOtherLooks(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	for script, want := range map[string]string{
		"sleep 3":           "(on_event) got no node status",
		"sleep 0.3; exit 1": "exit status 1",
	} {
		w := newWorld(1)
		s := w.server(t)
		s.OnEvent, s.Notify = filepath.Join(t.TempDir(), "script"), true
		testaid.NoError(t, testaid.WriteProgram(s.OnEvent, []byte("#!/bin/sh\n"+script+"\n"), 0o755))
		stuck := inspection{"disk", func(context.Context, *exam) []Finding {
			<-t.Context().Done()
			return nil
		}}
		found := run(t.Context(), s, []inspection{stuck, {scriptInspection, onEvent}}, 50*time.Millisecond)
		got := print(found[1:])
		if strings.Contains(got, "check didn't finish") || !strings.Contains(got, want) {
			t.Errorf("%s: it says\n%swant %q", script, got, want)
		}
	}
}

// The advice for a wrong name must not expose a key.
func TestScriptFault_dataFileStaysPrivate(t *testing.T) {
	for _, mode := range []os.FileMode{0o600, 0o700} {
		e := &exam{Server: newWorld(1).server(t), unit: func() unit { return unit{} }}
		e.User = User{Name: "nobody", UID: 65534, GID: 65534}
		e.OnEvent = filepath.Join(t.TempDir(), "tls.der")
		testaid.NoError(t, os.WriteFile(e.OnEvent, []byte("0\x82\x04"), mode))
		testaid.NoError(t, os.Chmod(filepath.Dir(e.OnEvent), 0o700))
		if got := print(e.scriptFault(t.Context())); got == "" || strings.Contains(got, " 755 ") {
			t.Errorf("mode %v: it says %q", mode, got)
		}
	}
}
