package awa

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"

	"are-we-alive/pkg/words"
)

// Digest is a hash of all changes of a list up to a state. Two lists of one cluster are equal if their states and
// digests are equal. A list is a prefix of a longer list if their digests match at the shorter list's state.
type Digest [16]byte

// FirstDigest returns the digest of a cluster's list at state 0.
func FirstDigest(cluster string) Digest {
	sum := sha256.Sum256([]byte("are-we-alive " + cluster))
	return Digest(sum[:])
}

// Next returns the digest after c, which must be the next change. It is the first 16 bytes of the SHA-256 of the
// previous digest, the id (8 bytes, big-endian), and action, data and key, each prefixed with its length (4 bytes,
// big-endian). The Raft log position is not hashed, because a restored list has none.
func (d Digest) Next(c Change) Digest {
	b := binary.BigEndian.AppendUint64(d[:], c.ID)
	for _, s := range []string{string(c.Action), c.Data, c.Key} {
		b = binary.BigEndian.AppendUint32(b, uint32(len(s)))
		b = append(b, s...)
	}
	sum := sha256.Sum256(b)
	return Digest(sum[:])
}

// DigestOf returns the digest of a cluster's list after the given changes, which must start at change 1.
func DigestOf(cluster string, changes []Change) Digest {
	d := FirstDigest(cluster)
	for _, c := range changes {
		d = d.Next(c)
	}
	return d
}

// String returns 32 hex digits, or "" for the zero Digest, which no list has.
func (d Digest) String() string {
	if d == (Digest{}) {
		return ""
	}
	return hex.EncodeToString(d[:])
}

// ParseDigest is the inverse of String.
func ParseDigest(s string) (d Digest, err error) {
	if s == "" {
		return d, nil
	}
	if b, err := hex.DecodeString(s); err == nil && len(b) == len(d) {
		return Digest(b), nil
	}
	return d, fmt.Errorf("%q is not a digest: it has 32 hex digits", words.Clip(s))
}

// MarshalText implements encoding.TextMarshaler with String.
func (d Digest) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler with ParseDigest.
func (d *Digest) UnmarshalText(b []byte) error {
	var err error
	*d, err = ParseDigest(string(b))
	return err
}
