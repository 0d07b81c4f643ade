package delivery

import (
	"fmt"
	"net"
	"testing"

	"are-we-alive/test/support/testaid"
)

// The probe fails only if the message would.
func TestURL_Reach(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer listener.Close()
	for text, want := range map[string]string{
		"generic+http://" + listener.Addr().String() + "/hook": fmt.Sprint([]string{listener.Addr().String()}),
		"ntfy://ntfy.test/topic":                               "[ntfy.test:443 ntfy.test:80]",
		"smtp://mail.test/?from=a@b.test&to=c@b.test":          "[]",
		"discord://token@id":                                   "[discord.com:443 discord.com:80]",
	} {
		url, err := ParseURL(text)
		testaid.NoError(t, err)
		if got := fmt.Sprint(url.addresses()); got != want && !usesProxy("ntfy.test") {
			t.Errorf("%s is at %s, want %s", url, got, want)
		}
	}
	url, err := ParseURL("generic+http://" + listener.Addr().String() + "/hook")
	testaid.NoError(t, err)
	testaid.NoError(t, url.Reach(t.Context(), nil))
}
