package delivery

import (
	"crypto/fips140"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/chat/lark"
)

// With GODEBUG=fips140=only, Go panics at MD5 and at a short HMAC key, which would end the agent.
func TestFIPSOnly(t *testing.T) {
	if !fips140.Enforced() {
		again := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFIPSOnly$")
		again.Env = append(os.Environ(), "GODEBUG=fips140=only")
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("the test in FIPS mode: %v, want success\n%s", err, out)
		}
		return
	}
	t.Run("PLAIN", smtpCase{server: smtpServer{auth: "CRAM-MD5 PLAIN"}, hears: "AUTH PLAIN"}.run)
	t.Run("CRAM-MD5", smtpCase{server: smtpServer{auth: "CRAM-MD5"}, fails: "fips140=only forbids", neverHears: "AUTH"}.run)
	if _, err := larkRequests(&lark.Config{Secret: "x"}, message{}); err == nil || !strings.Contains(err.Error(), "too short") {
		t.Errorf("a short secret for Lark gives %v", err)
	}
}
