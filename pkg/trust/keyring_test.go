package trust

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// mustSucceed fails the test if either side had an error.
func mustSucceed(t *testing.T, m exchangeResult) exchangeResult {
	t.Helper()
	if m.clientErr != nil || m.serverErr != nil {
		t.Fatalf("client: %v; server: %v", m.clientErr, m.serverErr)
	}
	return m
}

func TestKeyring_badInput(t *testing.T) {
	k := NewKey()
	for name, err := range map[string]error{
		"no key":           errorOf(NewAgent(nil, uidA, "n1")),
		"the zero key":     errorOf(NewAgent([]Key{{}}, uidA, "n1")),
		"no uid":           errorOf(NewAgent([]Key{k}, "n1", "n1")),
		"an unknown role":  errorOf(NewClient([]Key{k}, "root")),
		"SetKeys: none":    newAgent(t, uidA, "n1", k).SetKeys(nil),
		"SetIdentity: bad": newAgent(t, uidA, "n1", k).SetIdentity("*", "n1"),
	} {
		if err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	t.Run("a change that fails changes nothing", func(t *testing.T) {
		agent := newAgent(t, uidA, "n1", k)
		agent.SetKeys(nil)
		agent.SetIdentity("*", "n2")
		mustSucceed(t, connectPair(t, agent.Server(), agent.Client(Target{UID: uidA})))
		testaid.NoError(t, agent.SetKeys([]Key{k}))
		mustSucceed(t, connectPair(t, agent.Server(), agent.Client(Target{Name: "n1"})))
	})
	t.Run("a client can't serve", func(t *testing.T) {
		defer func() {
			if recover() == nil {
				t.Error("no panic")
			}
		}()
		newClient(t, awa.RoleMember, k).Server()
	})
}

func errorOf[T any](_ T, err error) error { return err }

// Every handshake is verified in full, also for a client that would resume a session.
func TestKeyring_noSessions(t *testing.T) {
	k := NewKey()
	server := newAgent(t, uidA, "n1", k).Server()
	config := newClient(t, awa.RoleMember, k).Client(Target{})
	config.SessionTicketsDisabled, config.ClientSessionCache = false, tls.NewLRUClientSessionCache(1)
	for range 2 {
		if m := connectPair(t, server, config); m.clientErr != nil || m.client.DidResume {
			t.Errorf("resumed: %t, %v", m.client.DidResume, m.clientErr)
		}
	}
}

// For every pair of key files during a rotation, two programs connect if each accepts the key that the other uses.
// Otherwise at least one reports ErrOtherKey.
func TestKeyring_pairsOfKeys(t *testing.T) {
	old, new := NewKey(), NewKey()
	files := map[string][]Key{"old": {old}, "old,new": {old, new}, "new,old": {new, old}, "new": {new}}
	for a, keysA := range files {
		for b, keysB := range files {
			agent, client := newAgent(t, uidA, "n1", keysA...), newClient(t, awa.RoleCheck, keysB...)
			m := connectPair(t, agent.Server(), client.Client(Target{UID: uidA}))
			want := slices.ContainsFunc(keysA, keysB[0].Equal) && slices.ContainsFunc(keysB, keysA[0].Equal)
			if (m.clientErr == nil && m.serverErr == nil) != want {
				t.Errorf("agent %s, client %s: %v, %v", a, b, m.clientErr, m.serverErr)
			}
			if !want && codeOf(client.ClientError(m.clientErr)) != ErrOtherKey &&
				codeOf(agent.ServerError(m.serverErr)) != ErrOtherKey {
				t.Errorf("agent %s, client %s: nobody says why: %v, %v", a, b, m.clientErr, m.serverErr)
			}
		}
	}
}

// Handshakes succeed while the keys change concurrently. This test is most useful with -race.
func TestKeyring_concurrently(t *testing.T) {
	old, new := NewKey(), NewKey()
	agent := newAgent(t, uidA, "n1", old, new)
	server := agent.Server()
	client := newClient(t, awa.RoleCheck, old.Check(), new.Check())
	var all, changers sync.WaitGroup
	var done atomic.Bool
	for _, k := range []*Keyring{agent, client} {
		changers.Go(func() {
			for i := 0; !done.Load(); i++ {
				keys := []Key{old, new}
				if i%2 == 1 {
					keys = []Key{new, old}
				}
				if k == client {
					keys[0], keys[1] = keys[0].Check(), keys[1].Check()
				}
				if err := k.SetKeys(keys); err != nil {
					t.Error(err)
				}
				if k == agent && k.SetIdentity(uidA, fmt.Sprintf("n%d", i)) != nil {
					t.Error("SetIdentity")
				}
				k.IDs()
				runtime.Gosched()
			}
		})
	}
	for range 8 {
		all.Go(func() {
			for range 10 {
				m := connectPair(t, server, client.Client(Target{UID: uidA}))
				if m.clientErr != nil {
					t.Errorf("handshake: %v, want success", client.ClientError(m.clientErr))
				}
				if role, _ := client.RoleOf(m.client); role != awa.RoleMember {
					t.Errorf("the agent's role is %q", role)
				}
			}
		})
	}
	all.Wait()
	done.Store(true)
	changers.Wait()
}

// A wrong clock must not make certificates invalid.
func TestKeyring_anyClock(t *testing.T) {
	k := NewKey()
	for _, ring := range []*Keyring{newAgent(t, uidA, "n1", k), newClient(t, awa.RoleCheck, k.Check())} {
		h := ring.current.Load()
		for _, c := range []*x509.Certificate{h.own.Leaf, h.all[0].member.cert, h.all[0].check.cert} {
			if c.NotBefore.Unix() != 0 || c.NotAfter.Year() != 9999 {
				t.Errorf("%s is valid from %v to %v", c.Subject, c.NotBefore, c.NotAfter)
			}
		}
	}
}
