package trust

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// fixedKey returns the key of the test vectors: the bytes 0, 1, 2, …, 31.
func fixedKey() Key {
	b := make([]byte, 32)
	for i := range b {
		b[i] = byte(i)
	}
	return newKey(awa.RoleMember, b)
}

// These vectors must never change. Otherwise different versions can't talk to each other, and existing check keys
// stop working.
func TestKey_derived(t *testing.T) {
	member, check := mustDerive(t, fixedKey()), mustDerive(t, fixedKey().Check())
	for what, v := range map[string][2]string{
		"line": {fixedKey().Line(), "awa1 member AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="},
		"check key": {fixedKey().Check().Line(),
			"awa1 check y6BwfTOwIC9+JaVStoHVzejySIZHmj/Sp5gauCFlrRf7VVwdKBYU+igCRbQgCWPdnUL6k3YdrHWS0j0noHuMSQ=="},
		"id":                  {fixedKey().ID(), "589c40d9"},
		"id of the check key": {fixedKey().Check().ID(), "589c40d9"},
		"member CA": {fingerprint(member.member.cert),
			"0daf9af66125f6ba25d323cb6b2524ca345b626cbcd449dc65b57d750e8fc10a"},
		"check CA": {fingerprint(member.check.cert),
			"6defe513d2aeca70825f364e00dd10a20f410046f9289b842dbd0da4da3ba238"},
		"anchor made from the check key": {fingerprint(check.member.cert),
			"6ae73c2f017a105f080f50a5a1fe790089343f9e74aba9ecffc1c7006e25741f"},
		"a check key is its own":             {fixedKey().Check().Check().Line(), fixedKey().Check().Line()},
		"check CA from the check key":        {fingerprint(check.check.cert), fingerprint(member.check.cert)},
		"a name from the check key":          {check.hashedName("web-01"), member.hashedName("Web-01")},
		"member CA's key from the check key": {string(check.member.key), ""},
		"a node's name":                      {member.hashedName("Web-01"), "44d47e664efd7151c971d2f6c6d4c178.name.awa.internal"},
	} {
		if v[0] != v[1] {
			t.Errorf("%s: %s, want %s", what, v[0], v[1])
		}
	}
}

func fingerprint(c *x509.Certificate) string {
	s := sha256.Sum256(c.Raw)
	return hex.EncodeToString(s[:])
}

func TestKey_Equal(t *testing.T) {
	k := fixedKey()
	for name, test := range map[string]struct {
		a, b Key
		want bool
	}{
		"itself": {k, fixedKey(), true}, "another": {k, NewKey(), false}, "its check key": {k, k.Check(), false},
		"none": {k, Key{}, false}, "none before it": {Key{}, k, false}, "none twice": {Key{}, Key{}, true},
	} {
		if test.a.Equal(test.b) != test.want {
			t.Errorf("%s: Equal = %t, want %t", name, !test.want, test.want)
		}
	}
}

// Printing, logging or marshaling a key never reveals the secret.
func TestKey_printing(t *testing.T) {
	for _, k := range []Key{fixedKey(), fixedKey().Check()} {
		holder := struct {
			K Key
			k Key
			p *Key
			s []Key
		}{k, k, &k, []Key{k}}
		var out strings.Builder
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%X", "%d"} {
			fmt.Fprintf(&out, verb+" "+verb+" "+verb+"\n", k, holder, &holder)
		}
		slog.New(slog.NewTextHandler(&out, nil)).Info("key", "key", k, "holder", holder)
		j, err := json.Marshal(holder)
		out.Write(j)
		testaid.NoError(t, err)
		b := k.secret()
		for _, secret := range []string{
			base64.StdEncoding.EncodeToString(b), hex.EncodeToString(b[:4]), strings.ToUpper(hex.EncodeToString(b[:4])),
			fmt.Sprint(b)[1:12], fmt.Sprintf("%#v", b[:4])[7:20],
		} {
			if strings.Contains(out.String(), secret) {
				t.Errorf("%s is in\n%s", secret, out.String())
			}
		}
		if want := k.Role().String() + " key " + k.ID(); !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in\n%s", want, out.String())
		}
	}
	if s := fmt.Sprint(Key{}); s != "no key" || (Key{}).Line() != "" || (Key{}).ID() != "" || (Key{}).Role() != "" {
		t.Errorf("the zero key is %q", s)
	}
}
