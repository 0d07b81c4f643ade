package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCheck_tooManyElements(t *testing.T) {
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("brief") != "1" {
			t.Errorf("%s doesn't ask for a brief status", r.URL)
		}
		io.WriteString(w, `{"nodes":[`+strings.Repeat("{},", 4_000_000/3)+`{}]}`)
	}))
	defer agent.Close()
	connectWithoutKey := func(cfg config) (fetcher, error) {
		cfg.keyFile = nil
		cfg.keyFiles = nil
		return connect(cfg)
	}
	var out bytes.Buffer
	args := []string{"-t", "30", "-H", agent.Listener.Addr().String()}
	code := check(t.Context(), connectWithoutKey, args, nil, &out, io.Discard)
	const want = "its answer has too many elements: more than the 40000 of a full node list"
	if code != 3 || !strings.Contains(out.String(), want) {
		t.Errorf("exit code %d, output %s", code, &out)
	}
}
