package setup

import (
	"testing"

	"are-we-alive/pkg/trust"
)

func TestToken(t *testing.T) {
	keys := []trust.Key{trust.NewKey(), trust.NewKey()} // as during a key rotation
	for n := 1; n <= len(keys); n++ {
		token := Token(keys[:n])
		for name, text := range map[string]string{
			"as it is":         token,
			"with line breaks": "\n " + token[:20] + "\r\n  " + token[20:30] + "\t" + token[30:] + "\n",
			"in its line":      "awa-agent join awa12 - <<< " + token + "\n",
			"as an argument":   "awa-agent join awa12 " + token + "\n",
			"without a shell":  "- <<< " + token,
		} {
			if got := ParseToken(text); len(got) != n || !got[0].Equal(keys[0]) || !got[n-1].Equal(keys[n-1]) {
				t.Errorf("%s, a token of %d keys has %v", name, n, got)
			}
		}
	}
	for _, text := range []string{"", "awa1", "-", keys[0].Line(), Token(nil)} {
		if got := ParseToken(text); got != nil {
			t.Errorf("%q has %v", text, got)
		}
	}
}
