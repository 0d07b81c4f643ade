package setup

import (
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestChannelsNote_promisesOnlyWhatTheAgentCanDo(t *testing.T) {
	for want, loaded := range map[string][]awa.Channel{
		"sends alarms":       {{ID: "chat"}, {ID: "own", NoWay: true}},
		"can't reach":        {{ID: "chat", NoWay: true}},
		"gets the cluster's": nil,
	} {
		if got := channelsNote(awa.Self{Channels: loaded}, []string{"chat"}); !strings.Contains(got[0], want) {
			t.Errorf("%v: got %q, want %q", loaded, got, want)
		}
	}
}
