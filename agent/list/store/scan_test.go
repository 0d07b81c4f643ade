package store

import (
	"encoding/json"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

// wholeEvent returns an event in which every field is set.
func wholeEvent(text string) awa.Event {
	at := time.Date(2026, 3, 1, 12, 0, 0, 5e6, time.UTC)
	return awa.Event{ID: 1, At: at, Kind: "k", NodeID: 2, Node: "n", Verdict: "v", Before: "b", Lasted: 15e8, Away: 1e6,
		Why: text, Cause: "c", Detail: text, State: "s", StopReason: "r", Crashed: true, Crash: &awa.Crash{At: 1, Back: 2},
		Killed: &awa.Kill{Result: "r"},
		SeenBy: []string{"a", "b"}, Code: "C", FailedBefore: 1e9, HadLine: true, Until: at, Reason: text, By: text,
		Added: true}
}

func TestDecodeEvent_knowsEveryField(t *testing.T) {
	want := wholeEvent(`a "b" <c>, \`)
	for field, value := range reflect.ValueOf(want).Fields() {
		if value.IsZero() {
			t.Errorf("wholeEvent lacks %s", field.Name)
		}
	}
	data, err := json.Marshal(want)
	noError(t, err)
	var got awa.Event
	if decodeEvent(data, &got) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s is decoded as %+v", data, got)
	}
}

// decodeEvent agrees with encoding/json on whatever that accepts, and survives anything else.
func FuzzDecodeEvent(f *testing.F) {
	for _, text := range []string{"", `\`, `\"`, `","by":"x`, "}", "\xff", "é\n"} {
		data, _ := json.Marshal(wholeEvent(text))
		f.Add(data)
		f.Add(data[:len(data)/2])
	}
	for _, data := range []string{``, `{}`, `{"why":"`, `{"why":}`, `{"new":{"a":{}},"id":1}`, `{ "id": 1 }`,
		`{"seen_by":["]"]}`, `{"crashed":false}`, `{"why":null}`} {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var got, want awa.Event
		err := decodeEvent(data, &got)
		if json.Unmarshal(data, &want) == nil && (err != nil || !reflect.DeepEqual(got, want)) {
			t.Errorf("got %+v (%v), want %+v", got, err, want)
		}
	})
}

func TestStore_ScanEvents(t *testing.T) {
	st, err := Open(filepath.Join(t.TempDir(), "awa.db"))
	noError(t, err)
	defer st.Close()
	scan := func(wants func(uint64) bool) (all []awa.Event) {
		noError(t, st.ScanEvents(wants, func(e *awa.Event) { all = append(all, *e) }))
		return all
	}
	if all := scan(nil); all != nil {
		t.Errorf("a new store has %v", all)
	}
	added := eventsAt(time.Now(), readEvents+20)
	added[4].Kind = awa.EventWatching
	noError(t, st.AppendEvents(added, len(added), time.Time{}))
	want := readAll(t, st, awa.EventQuery{})
	if got := scan(nil); !reflect.DeepEqual(got, want) {
		t.Errorf("got %d events, which differ from the %d stored ones", len(got), len(want))
	}
	want = slices.DeleteFunc(want, func(e awa.Event) bool { return e.NodeID != 1 && e.Kind != awa.EventWatching })
	if got := scan(func(id uint64) bool { return id == 1 }); !reflect.DeepEqual(got, want) {
		t.Errorf("got %d events of node 1, want %d", len(got), len(want))
	}
}
