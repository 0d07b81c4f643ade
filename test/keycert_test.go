package test

import (
	"crypto/tls"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/program"
)

func TestKeyCert_days(t *testing.T) {
	t.Parallel()
	keys, dir := program.NewKey(t), t.TempDir()
	cert := func(days string) program.Result {
		return program.Run(t, "awa-agent", "key", "cert", "--key-file", keys, "--role", "check", "--out", dir, "--days", days)
	}
	if r := cert("0"); r.Code != 2 || !strings.Contains(r.Errors, "--days: use 1 to") {
		t.Errorf("with 0 days: %+v", r)
	}
	r := cert("30")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	if err != nil {
		t.Fatal(r, err)
	}
	if left := time.Until(pair.Leaf.NotAfter).Round(24 * time.Hour); left != 30*24*time.Hour {
		t.Errorf("it lasts for %v", left)
	}
}
