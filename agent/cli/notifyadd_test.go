package cli

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"are-we-alive/test/support/testaid"
)

func TestNotifyAdd(t *testing.T) {
	var messages atomic.Int32
	chat := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/geheim" {
			http.NotFound(w, r)
			return
		}
		messages.Add(1)
	}))
	defer chat.Close()
	url := "generic+" + chat.URL + "/geheim"
	first, token := startCluster(t, "web1")
	join := &joinCmd{Host: first.addr, Token: []string{token}}
	second := newTestServer(t, "web2")
	second.mustRun("", join)
	path := first.dir + "/cluster_info.json"
	testaid.NoError(t, os.Chmod(path, 0o644))
	t.Setenv("AWA_KEY_FILE", first.dir+"/cluster.key")

	want := func(verb, url, text string, changes bool) {
		t.Helper()
		var out strings.Builder
		before, _ := os.ReadFile(path)
		run(t.Context(), []string{"notify", verb, "-", "--config", path}, strings.NewReader(url+"\n"), &out, &out)
		after, _ := os.ReadFile(path)
		got := out.String()
		if !strings.Contains(got, text) || strings.Contains(got, "geheim") || bytes.Equal(before, after) == changes {
			t.Errorf("%s prints\n%swant %q. The file has\n%s", verb, got, text, after)
		}
	}
	want("add", chat.URL+"/geheim", "the address names no service", false)
	want("add", url+"2", "nothing was changed", false)
	want("add", url, "lack this channel: web2\n", true)
	want("add", url, "is already in", false)
	if info, _ := os.Stat(path); info.Mode()&0o007 != 0 || messages.Load() != 1 {
		t.Errorf("the file has the mode %v, and the chat got %d messages", info.Mode(), messages.Load())
	}

	_, err := first.start(t.Context(), true)
	testaid.NoError(t, err)
	first.mustRun("", &initCmd{})
	if out := second.mustRun("", join); !strings.Contains(out, "lacks a notification channel of web1") {
		t.Errorf("join prints\n%s", out)
	}
	want("remove", url, "No other server has this channel", true)
	want("remove", url, "Nothing was removed", false)
}
