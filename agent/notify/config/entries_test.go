package config

import "testing"

func TestEntriesOf_haveNoDays(t *testing.T) {
	value := []byte(`{"url": "ntfy://a.test/ops", "after": "1d", "repeat": "1d12h"}`)
	var setting Setting
	if err := setting.UnmarshalText(value); err != nil {
		t.Fatal(err)
	}
	entry := EntriesOf(value, setting.Targets[0].URL.ID())[0]
	if string(entry["after"]) != `"24h"` || string(entry["repeat"]) != `"36h"` {
		t.Errorf("the entry is %s, want hours, as in stored entries", entry)
	}
}
