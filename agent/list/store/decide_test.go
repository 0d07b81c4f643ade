package store

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

func TestStore_Decide(t *testing.T) {
	t.Run("a batch is one transaction", func(t *testing.T) {
		s := newInitialized(t)
		n := countTransactions(t, s, func() {
			outcomes := mustDecide(t, s, createNode(1), createNode(2), `UPDATE u {"id":1,"name":"n9","host":"h","port":"7"}`,
				`DELETE - {"id":2}`)
			for i, o := range outcomes {
				equal(t, "id", o.Change.ID, uint64(i+1))
				equal(t, "index", o.Change.Index, uint64(i+1))
				equal(t, "term", o.Change.Term, 3)
			}
			equal(t, "node", outcomes[2].Node, awa.Node{ID: 1, Name: "n9", Host: "h", Port: 7, Changed: 3})
		})
		equal(t, "transactions", n, 1)
		s = reopen(t, s)
		equal(t, "nodes", s.Nodes(), []awa.Node{{ID: 1, Name: "n9", Host: "h", Port: 7, Changed: 3}})
		equal(t, "applied", [2]uint64{s.Meta().Index, s.Meta().Term}, [2]uint64{4, 3})
	})
	t.Run("node ids are never used twice", func(t *testing.T) {
		s := newInitialized(t)
		mustDecide(t, s, createNode(1), createNode(2), `DELETE - {"id":2}`)
		s = reopen(t, s)
		equal(t, "id", mustDecide(t, s, createNode(3))[0].Node.ID, 3)
	})
	t.Run("replay changes nothing", func(t *testing.T) {
		s := newInitialized(t)
		batch := edits(s, createNode(1), `CREATE - {"name":"N1","host":"h","port":1}`, createNode(2), `DELETE - {"id":1}`)
		first := outcomesOf(t, s, batch)
		wantError(t, first[1].Err, awa.ErrNameTaken)
		for range 2 {
			n := countTransactions(t, s, func() {
				again := outcomesOf(t, s, batch)
				equal(t, "outcomes", again, make([]awa.Outcome, len(batch)))
			})
			equal(t, "transactions", n, 0)
			s = reopen(t, s)
		}
		equal(t, "state", s.State(), 3)
		// A batch that begins before the applied index and ends after it.
		entries := append(batch[2:], awa.Entry{Index: 5, Term: 4, Edit: edits(s, createNode(5))[0].Edit})
		again := outcomesOf(t, s, entries)
		equal(t, "change ids", [3]uint64{again[0].Change.ID, again[1].Change.ID, again[2].Change.ID}, [3]uint64{0, 0, 4})
	})
	t.Run("refused edits consume nothing", func(t *testing.T) {
		s := newInitialized(t)
		mustDecide(t, s, createNode(1))
		refused := []struct {
			edit string
			code awa.Code
		}{
			{`CREATE - {"name":"N1","host":"h","port":1}`, awa.ErrNameTaken},
			{`CREATE - {"name":"n2","host":"h"}`, awa.ErrBadInput},
			{`CREATE - {"id":2,"name":"n2","host":"h","port":1}`, awa.ErrBadInput},
			{`UPDATE - {"id":2,"name":"n2","host":"h","port":1}`, awa.ErrUnknownNode},
			{`DELETE - {"id":9}`, awa.ErrUnknownNode},
			{`MOVE - {"id":1}`, awa.ErrBadInput},
			{`CREATE - nonsense`, awa.ErrBadInput},
		}
		var all []string
		for _, r := range refused {
			all = append(all, r.edit)
		}
		n := countTransactions(t, s, func() {
			outcomes := outcomesOf(t, s, edits(s, all...))
			for i, o := range outcomes {
				wantError(t, o.Err, refused[i].code)
				equal(t, "change", o.Change, awa.Change{})
			}
		})
		equal(t, "transactions", n, 0)
		equal(t, "applied", s.Meta().Index, 8)
		o := mustDecide(t, s, createNode(2))[0]
		equal(t, "the next change and node", [2]uint64{o.Change.ID, o.Node.ID}, [2]uint64{2, 2})
		equal(t, "applied after a restart", reopen(t, s).Meta().Index, 9)
	})
	t.Run("an edit that saw an older node is refused", func(t *testing.T) {
		s := newInitialized(t)
		mustDecide(t, s, createNode(1), createNode(2))
		batch := edits(s, `UPDATE - {"id":1,"name":"a","host":"h","port":1}`,
			`UPDATE - {"id":1,"name":"b","host":"h","port":1}`, `DELETE - {"id":1}`)
		for i := range batch {
			batch[i].Edit.IfChanged = 1
		}
		outcomes := outcomesOf(t, s, batch)
		noError(t, outcomes[0].Err)
		wantError(t, outcomes[1].Err, awa.ErrConflict)
		wantError(t, outcomes[2].Err, awa.ErrConflict)
	})
}

func TestStore_Decide_repeated_key(t *testing.T) {
	s := newInitialized(t)
	first := mustDecide(t, s, `CREATE k {"name":"n1","host":"h","port":1}`)[0]
	gone := mustDecide(t, s, `CREATE - {"name":"n2","host":"h","port":1}`, `DELETE d {"id":2}`)[1]
	check := func(what string) {
		t.Helper()
		n := countTransactions(t, s, func() {
			again := outcomesOf(t, s, edits(s, `CREATE k {"name":"n1","host":"h","port":1}`, `DELETE d {"id":2}`,
				`DELETE k {"id":1}`))
			equal(t, what, toJSON(t, again[:2]), toJSON(t, []awa.Outcome{first, gone}))
			wantError(t, again[2].Err, awa.ErrKeyReused, "Idempotency-Key k", "change 1")
		})
		equal(t, "transactions", n, 0)
	}
	check("outcomes")
	s = reopen(t, s)
	check("outcomes after a restart")

	// A refused edit doesn't use up its key, even within one batch.
	outcomes := outcomesOf(t, s, edits(s, `CREATE x {"name":"n1","host":"h","port":1}`,
		`CREATE x {"name":"n3","host":"h","port":1}`, `CREATE x {"name":"n3","host":"h","port":1}`))
	wantError(t, outcomes[0].Err, awa.ErrNameTaken)
	equal(t, "second and third", toJSON(t, outcomes[1]), toJSON(t, outcomes[2]))
	equal(t, "state", s.State(), 4)
}

func TestStore_Decide_forgets_keys_after_the_window(t *testing.T) {
	testaid.Slow(t)
	t.Parallel()
	const window = awa.KeyWindow
	s := newInitialized(t)
	update := func(key string) string { return "UPDATE " + key + ` {"id":1,"name":"n1","host":"h","port":1}` }
	mustDecide(t, s, `CREATE - {"name":"n1","host":"h","port":1}`, update("first"), update("second"))
	changes := make([]awa.Change, window-1)
	for i := range changes {
		changes[i] = awa.Change{ID: s.State() + 1 + uint64(i), Action: awa.Update,
			Data: `{"id":1,"name":"n1","host":"h","port":"1"}`}
	}
	noError(t, s.SetPlace(0, 0, awa.VoterSet{}))
	noError(t, s.Apply(changes))
	noError(t, s.SetPlace(3, 3, awa.VoterSet{}))
	repeated := func(key string) uint64 {
		t.Helper()
		return mustDecide(t, s, update(key))[0].Change.ID
	}
	equal(t, "remembered at the last moment", repeated("second"), 3)
	noError(t, s.Close())
	s, err := Open(s.path)
	noError(t, err)
	equal(t, "remembered after a restart", repeated("second"), 3)
	equal(t, "forgotten", repeated("first"), window+3)
	equal(t, "remembered again", repeated("first"), window+3)
	equal(t, "forgotten", repeated("second"), window+4)
	noError(t, s.Close())
}

func TestStore_Apply(t *testing.T) {
	from := newInitialized(t)
	mustDecide(t, from, createNode(1), createNode(2), `UPDATE - {"id":1,"name":"a","host":"h","port":1}`,
		`DELETE d {"id":2}`)
	all := changesOf(t, from)

	t.Run("one after the other", func(t *testing.T) {
		s := newInitialized(t)
		for i, c := range all {
			noError(t, s.Apply([]awa.Change{c}))
			equal(t, "state", s.State(), c.ID)
			equal(t, "applied", s.Meta().Index, 0)
			equal(t, "highest place", s.high, place{3, uint64(i + 1)})
		}
		equal(t, "nodes", s.Nodes(), from.Nodes())
		noError(t, s.SetPlace(4, 3, awa.VoterSet{}))
		equal(t, "a key that came with a change", mustDecide(t, s, `DELETE d {"id":2}`)[0].Change.ID, 4)
	})
	t.Run("all in one transaction, some twice", func(t *testing.T) {
		s := newInitialized(t)
		noError(t, s.Apply(all[:2]))
		n := countTransactions(t, s, func() { noError(t, s.Apply(append(all[:3:3], all[1:]...))) })
		equal(t, "transactions", n, 1)
		equal(t, "transactions of a repetition", countTransactions(t, s, func() { noError(t, s.Apply(all)) }), 0)
		equal(t, "nodes", reopen(t, s).Nodes(), from.Nodes())
	})
	t.Run("refused, and nothing applied", func(t *testing.T) {
		other := func(f func(c *awa.Change)) []awa.Change {
			c := all[0]
			f(&c)
			return []awa.Change{c, all[1], all[2]}
		}
		bad := func(id uint64, action awa.Action, data string) []awa.Change {
			return append(all[:id-1:id-1], awa.Change{ID: id, Action: action, Data: data})
		}
		for name, c := range map[string]struct {
			changes []awa.Change
			code    awa.Code
		}{
			"a gap":               {all[3:], awa.ErrGap},
			"a gap in the middle": {[]awa.Change{all[2], {ID: 5, Action: awa.Delete, Data: `{"id":1}`}}, awa.ErrGap},
			"id 0":                {[]awa.Change{{Action: awa.Delete, Data: `{"id":1}`}}, awa.ErrGap},
			"other data": {other(func(c *awa.Change) { c.Data = `{"id":1,"name":"x","host":"h","port":"1"}` }),
				awa.ErrDamaged},
			"another action": {other(func(c *awa.Change) { c.Action = awa.Delete }), awa.ErrDamaged},
			"another key":    {other(func(c *awa.Change) { c.Key = "other" }), awa.ErrDamaged},
			"differs from the batch": {append(all[2:3:3], awa.Change{ID: 3, Action: awa.Delete, Data: `{"id":1}`}),
				awa.ErrDamaged},
			"a node id out of order":    {bad(3, awa.Create, `{"id":9,"name":"x","host":"h","port":"1"}`), awa.ErrBadInput},
			"a name that is taken":      {bad(3, awa.Create, `{"id":3,"name":"N1","host":"h","port":"1"}`), awa.ErrNameTaken},
			"a node that is not there":  {bad(3, awa.Delete, `{"id":3}`), awa.ErrUnknownNode},
			"data that is not complete": {bad(3, awa.Update, `{"id":1}`), awa.ErrBadInput},
			"no action":                 {bad(3, "", `{"id":1}`), awa.ErrBadInput},
		} {
			t.Run(name, func(t *testing.T) {
				s := newInitialized(t)
				noError(t, s.Apply(all[:2]))
				n := countTransactions(t, s, func() { wantError(t, s.Apply(c.changes), c.code) })
				equal(t, "transactions", n, 0)
				equal(t, "state", s.State(), 2)
				noError(t, s.Apply(all))
			})
		}
	})
}

// randomEdit returns a random edit, which is often invalid.
func randomEdit(r *rand.Rand) awa.Edit {
	fields := map[string]any{"name": fmt.Sprintf("n%d", r.IntN(12)), "host": "h", "port": r.IntN(3) + 1}
	e := awa.Edit{Action: awa.Create}
	if r.IntN(3) > 0 {
		e.Action = awa.Update
		fields["id"] = r.IntN(20) + 1
	}
	if r.IntN(4) == 0 {
		e.Action = awa.Delete
		fields = map[string]any{"id": r.IntN(20) + 1}
	}
	for key, value := range map[string]any{"uid": fmt.Sprintf("%032x", r.IntN(5)),
		"labels": map[string]string{"a": "<&>\u2028"}, "x": r.IntN(9), "y": nil, "Port": true} {
		if r.IntN(3) == 0 && e.Action != awa.Delete {
			fields[key] = value
		}
	}
	if r.IntN(2) == 0 {
		e.Key = fmt.Sprint("key", r.IntN(60))
	}
	if r.IntN(5) == 0 {
		e.IfChanged = uint64(r.IntN(30))
	}
	e.Data, _ = json.Marshal(fields)
	return e
}

// repetition is an edit that reuses the idempotency key of an earlier edit.
type repetition struct {
	action    awa.Action
	data      string
	ifChanged uint64
	id        uint64
	same      bool
	// undetectable is set if only the change's fingerprint shows the difference.
	undetectable bool
}

// An edit with a used key gets the first edit's outcome if it is the same edit, regardless of formatting, author
// and time. Otherwise it is refused. This is checked on the agent that decided the edit, after a restart, and on
// an agent that got the change without its fingerprint.
func TestStore_Decide_keyUsedAgain(t *testing.T) {
	const label = `"labels":{"rack":"7","row":"b"}`
	create := `{"name":"x","host":"h","port":1,` + label +
		`,"maintenance":"2026-11-23T18:00:00Z","reason":"disk","by":"me"}`
	with := func(old, new string) string { return strings.Replace(create, old, new, 1) }
	update := `{"id":1,"name":"n1","host":"h","port":"7",` + label + `,"rack":null}`
	for name, test := range map[string]struct {
		action awa.Action
		data   string
		again  map[string]repetition
	}{
		"create": {action: awa.Create, data: create, again: map[string]repetition{
			"the same":          {data: create, same: true},
			"by another, later": {data: with(`"me"`, `"you","at":"2027-01-01T00:00:00Z"`), same: true},
			"in another order": {data: `{"reason":"disk","maintenance":"2026-11-23T18:00:00Z","labels":{"row":"b", ` +
				`"rack":"7"},"port":1,"host":"h","name":"x"}`, same: true},
			"the port as a string": {data: with(`"port":1`, `"port":"1"`), same: true},
			"another name":         {data: with(`"x"`, `"y"`)},
			"the name in capitals": {data: with(`"x"`, `"X"`)},
			"another port":         {data: with(`"port":1`, `"port":2`)},
			"another label":        {data: with(`"7"`, `"8"`)},
			"another maintenance":  {data: with("T18", "T19")},
			"another reason":       {data: with("disk", "fan")},
			"one label less":       {data: with(`,"row":"b"`, "")},
			"no label":             {data: with(label+",", ""), undetectable: true},
			"an update":            {action: awa.Update, data: `{"id":2,"name":"x","host":"h","port":1}`},
			"a removal":            {action: awa.Delete, data: `{"id":1}`},
			"a requested id":       {data: create, id: 2, undetectable: true},
		}},
		"update": {action: awa.Update, data: update, again: map[string]repetition{
			"the same":           {data: update, same: true},
			"the port as number": {data: `{"id":1,"name":"n1","host":"h","port":7,` + label + `,"rack":null}`, same: true},
			"with changed": {data: `{"id":1,"name":"n1","host":"h","port":7,` + label + `,"rack":null,"changed":1}`,
				same: true},
			"another node":      {data: `{"id":2,"name":"n1","host":"h","port":"7",` + label + `,"rack":null}`},
			"another host":      {data: `{"id":1,"name":"n1","host":"g","port":"7",` + label + `,"rack":null}`},
			"only one field":    {data: `{"id":1,"name":"n1","host":"h","port":"7"}`, undetectable: true},
			"if it was changed": {data: update, ifChanged: 1, undetectable: true},
			"a removal":         {action: awa.Delete, data: `{"id":1}`},
		}},
		"delete": {awa.Delete, `{"id":1}`, map[string]repetition{
			"the same":     {data: ` { "id" : 1 } `, same: true},
			"another node": {data: `{"id":2}`},
			"an update":    {action: awa.Update, data: `{"id":1,"name":"n1","host":"h","port":1}`},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newInitialized(t)
			mustDecide(t, s, createNode(1))
			first := stamped(t, awa.Edit{Action: test.action, Data: json.RawMessage(test.data), Key: "k"}, "10.0.0.1")
			out := outcomesOf(t, s, []awa.Entry{{Index: s.Meta().Index + 1, Term: 3, Edit: first}})
			noError(t, out[0].Err)
			all := changesOf(t, s)
			check := func(s *Store, where string, noFingerprint bool) {
				t.Helper()
				for name, again := range test.again {
					e := awa.Edit{Action: test.action, Data: json.RawMessage(again.data), Key: "k", ID: again.id,
						IfChanged: again.ifChanged}
					if again.action != "" {
						e.Action = again.action
					}
					e = stamped(t, e, "10.0.0.2")
					got := outcomesOf(t, s, []awa.Entry{{Index: s.Meta().Index + 1, Term: 3, Edit: e}})
					if again.same || (noFingerprint && again.undetectable) {
						noError(t, got[0].Err)
						equal(t, where+": "+name, got[0].Change.ID, out[0].Change.ID)
						continue
					}
					if s.State() != out[0].Change.ID {
						t.Fatalf("%s: %s: it was made", where, name)
					}
					wantError(t, got[0].Err, awa.ErrKeyReused, "Idempotency-Key k", "change 2")
				}
			}
			check(s, "where it was decided", false)
			s = reopen(t, s)
			check(s, "after a restart", false)
			restored := newInitialized(t)
			for i := range all {
				all[i].Asked = "" // /sync omits the fingerprint
			}
			noError(t, restored.Restore(awa.Position{}, all, 2, 3))
			check(restored, "where it came with a snapshot", true)
			check(reopen(t, restored), "the same, after a restart", true)
		})
	}
}

// stamped adds the author and time to an edit, as the HTTP API does.
func stamped(t *testing.T, e awa.Edit, by string) awa.Edit {
	t.Helper()
	p, err := e.Parse()
	noError(t, err)
	p, err = p.Stamped(by, time.Unix(1, 0))
	noError(t, err)
	return p.Edit()
}
