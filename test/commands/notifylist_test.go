package commands

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"sync/atomic"
	"testing"

	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

func TestNotifyList_hasTheIDForRemove(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	var messages atomic.Int32
	chat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { messages.Add(1) }))
	defer chat.Close()
	a := startHere(t)
	rig.WantText(t, a.run("notify list"), "No channel was found.* exit 0")
	rig.WantText(t, a.run("notify add generic+"+chat.URL+"/geheim1"), "exit 0")
	rig.WantText(t, a.run("notify add generic+"+chat.URL+"/geheim2"), "exit 0")
	tests := messages.Load()

	list := a.run("notify list")
	rig.WantText(t, list, "!geheim", "exit 0")
	ids := regexp.MustCompile(`([0-9a-f]{8}) generic\S+ ok web1`).FindAllStringSubmatch(list, -1)
	if len(ids) != 2 || messages.Load() != tests {
		t.Fatalf("notify list has sent %d messages, and says %s", messages.Load()-tests, list)
	}
	rig.WantText(t, a.run("notify remove "+ids[0][1]), "Removed.* exit 0")
	rig.WantText(t, a.run("notify remove "+ids[0][1]), "no URL .* has the id.* exit 2")
	rig.WantText(t, a.run("notify list -o json"), "!"+ids[0][1], `"id": ?"`+ids[1][1], "!geheim")
}
