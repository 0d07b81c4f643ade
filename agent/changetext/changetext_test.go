package changetext

import (
	"encoding/json"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestUpdate(t *testing.T) {
	now := time.Date(2026, 12, 22, 9, 0, 0, 0, time.UTC)
	nas := awa.Node{ID: 1, Name: "nas", Host: "10.0.0.1", Port: 443}.WithTCP([]awa.Port{443})
	silenced := nas.WithSilences([]awa.Silence{{Code: "CHECK:disk", Until: now.Add(time.Hour), Reason: `"B" <old> R&D`}})
	maintained := nas
	maintained.Maintenance = now.Add(2 * time.Hour).Format(time.RFC3339)
	maintained.Reason = "R&D <a>"
	shop := nas.WithWebsite(&awa.Website{URL: "https://10.0.0.1/"})
	options := nas.WithWebsite(&awa.Website{URL: "https://10.0.0.1/", Contains: "it's <up>", Status: []int{200, 401},
		Connect: "10.0.0.2:8443", Timeout: awa.Seconds(2 * time.Second)})
	imported := nas.WithTCP([]awa.Port{443})
	imported.Extra[awa.KeyImportRecord] = json.RawMessage(`{"host":"10.0.0.1"}`)
	for want, change := range map[string][2]awa.Node{
		`disk silenced until 10:00: "B" <old> R&D`:        {nas, silenced},
		"disk no longer silenced":                         {silenced, nas},
		"maintenance none → 11:00, reason none → R&D <a>": {nas, maintained},
		"watch_from none → site=R&D":                      {nas, nas.WithFrom(map[string]string{"site": "R&D"})},
		"tcp 443 → 443,22":                                {nas, nas.WithTCP([]awa.Port{443, 22})},
		"only the record of its import was changed":       {nas, imported},
		"nothing was changed":                             {nas, nas},

		"contains none → 'it's <up>', status none → 200,401, connect none → 10.0.0.2:8443, timeout 10s → 2s": {
			shop, options},
	} {
		if got := Update(change[0], change[1], now, func(at time.Time) string { return at.Format("15:04") }); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
