package commands

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

func TestNotifyAdd_expiringToken(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	matrix := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"room_id": "!ops:a.test", "event_id": "$1"}`)
	}))
	defer matrix.Close()
	url := "matrix://:mat_geheim@" + matrix.Listener.Addr().String() + "?rooms=ops:a.test&disabletls=yes"
	const warning = "expires within hours.*matrix://USER:PASSWORD@HOST"

	a := startHere(t)
	rig.WantText(t, a.run("notify add "+url), "Added.*"+warning+".* exit 0")
	rig.WantText(t, a.run("doctor"), warning)
}
