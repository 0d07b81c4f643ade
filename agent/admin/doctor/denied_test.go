package doctor

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"are-we-alive/pkg/conf"
	"are-we-alive/test/support/testaid"
)

func TestDeniedConfig_isAFaultOnlyWithoutAgent(t *testing.T) {
	for _, pingErr := range []error{nil, syscall.ECONNREFUSED} {
		e := &exam{Denied: true, local: func() local { return local{err: pingErr} }}
		if found := deniedConfig(t.Context(), e); len(found) != 1 || found[0].Fault != (pingErr != nil) {
			t.Errorf("if the ping ends with %v, it finds %+v, want a fault only after an error", pingErr, found)
		}
	}
}

func TestPublishedAddr_hasAPort(t *testing.T) {
	config := filepath.Join(t.TempDir(), "config.json")
	for text, want := range map[string]string{"": "", "127.0.0.1\n": "127.0.0.1:25483", "10.0.0.1:7\n": "10.0.0.1:7"} {
		testaid.NoError(t, os.WriteFile(conf.AddrFile(config), []byte(text), 0o644))
		if got := publishedAddr(config); got != want {
			t.Errorf("%q gives %q, want %q", text, got, want)
		}
	}
}
