package trust

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log/slog"

	"are-we-alive/pkg/awa"
)

// A key is three words separated by spaces. Any change to the derivation needs a new version.
//
//	awa1 member BASE64   the 32 bytes of a cluster key
//	awa1 check BASE64    a check key: the check CA's seed (32 bytes), the
//	                     member CA's public key (32 bytes)
const keyVersion = "awa1"

// The HKDF info strings. Changing them breaks compatibility with existing clusters.
const (
	infoMember = "are-we-alive awa1 member CA"
	infoCheck  = "are-we-alive awa1 check CA"
	infoNames  = "are-we-alive awa1 node names"
)

// isKeyRole reports whether a key or certificate can have the role r.
func isKeyRole(r awa.Role) bool { return r == awa.RoleMember || r == awa.RoleCheck }

// sizeOf is the length of a key of a role in bytes.
func sizeOf(r awa.Role) int {
	if r == awa.RoleCheck {
		return ed25519.SeedSize + ed25519.PublicKeySize
	}
	return 32
}

// Key is a cluster key (role awa.RoleMember) or a check key (awa.RoleCheck). Printing or logging it shows its role and
// id. Only Line and FileText reveal the secret. The zero Key means no key.
type Key struct {
	role awa.Role
	// A function hides the secret from fmt, which calls no methods on unexported fields and can follow pointers.
	secret func() []byte
}

// NewKey makes a new cluster key.
func NewKey() Key {
	b := make([]byte, sizeOf(awa.RoleMember))
	rand.Read(b) // never fails, see crypto/rand.Read
	return newKey(awa.RoleMember, b)
}

func newKey(r awa.Role, b []byte) Key { return Key{r, func() []byte { return b }} }

// Role returns what the key's holder may do.
func (k Key) Role() awa.Role { return k.role }

// Check returns the check key derived from k, or k if it is already a check key.
func (k Key) Check() Key {
	if k.Role() != awa.RoleMember {
		return k
	}
	return newKey(awa.RoleCheck, append(expand(k.secret(), infoCheck), k.memberKey()...))
}

// Line returns the key's line for a key file. It contains the secret.
func (k Key) Line() string {
	if k.secret == nil {
		return ""
	}
	return keyVersion + " " + string(k.role) + " " + base64.StdEncoding.EncodeToString(k.secret())
}

// FileText returns a whole key file: comments that say what it is, the key, and
// more keys of its role that are accepted.
func (k Key) FileText(more ...Key) string {
	text := "# The key of an are-we-alive cluster. It gives full access: keep it secret.\n" +
		"# Every server of the cluster needs this file; monitoring hosts need only a check key\n" +
		"# (awa-agent key new-check).\n"
	if k.Role() == awa.RoleCheck {
		text = "# The check key of an are-we-alive cluster, for monitoring hosts.\n" +
			"# It gives read access: keep it secret.\n"
	}
	for _, key := range append([]Key{k}, more...) {
		text += "# id " + key.ID() + "\n" + key.Line() + "\n"
	}
	return text
}

// ID names the key in messages: 8 hex digits, the same for a cluster key and
// its check key. It is not a secret.
func (k Key) ID() string {
	if k.secret == nil {
		return ""
	}
	return idOf(authorityID(awa.RoleMember, k.memberKey()))
}

// Equal reports whether two keys are the same.
func (k Key) Equal(other Key) bool {
	if k.role != other.role {
		return false
	}
	return k.secret == nil || bytes.Equal(k.secret(), other.secret())
}

// Format implements fmt.Formatter: no verb shows the secret.
func (k Key) Format(f fmt.State, _ rune) {
	if k.secret == nil {
		fmt.Fprint(f, "no key")
		return
	}
	fmt.Fprintf(f, "%s key %s", k.role, k.ID())
}

// LogValue implements slog.LogValuer.
func (k Key) LogValue() slog.Value { return slog.StringValue(fmt.Sprint(k)) }

// memberKey is the public key of the member CA.
func (k Key) memberKey() ed25519.PublicKey {
	if k.role == awa.RoleCheck {
		return ed25519.PublicKey(k.secret()[ed25519.SeedSize:])
	}
	return public(k.memberSeed())
}

// memberSeed is the member CA's private key; only a cluster key has it.
func (k Key) memberSeed() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(expand(k.secret(), infoMember))
}

// checkSeed is the seed of the check CA's private key.
func (k Key) checkSeed() []byte {
	if k.role == awa.RoleCheck {
		return k.secret()[:ed25519.SeedSize]
	}
	return expand(k.secret(), infoCheck)
}

// expand derives 32 bytes from a secret.
func expand(secret []byte, info string) []byte {
	b, err := hkdf.Key(sha256.New, secret, nil, info, 32)
	if err != nil {
		panic("trust: HKDF of fixed lengths: " + err.Error())
	}
	return b
}

func public(k ed25519.PrivateKey) ed25519.PublicKey { return k.Public().(ed25519.PublicKey) }

// authorityID is the subject key id of a CA: the hash of the member CA's
// public key, and a last byte for the role. So the authority key id in any
// certificate names the key that it comes from.
func authorityID(r awa.Role, member ed25519.PublicKey) []byte {
	sum := sha256.Sum256(member)
	id := append([]byte(nil), sum[:20]...)
	id[19] = 1
	if r == awa.RoleCheck {
		id[19] = 2
	}
	return id
}

// idOf is a key's id, out of a CA's subject key id.
func idOf(authority []byte) string {
	if len(authority) < 4 {
		return "unknown"
	}
	return hex.EncodeToString(authority[:4])
}
