// Package trust derives mutual TLS from a cluster's single secret. It provides keys and key files, the certificate
// authorities derived from a key, agent and client certificates, roles, and TLS configurations. Other programs can use
// this package: its exported names keep working.
//
// It decides who can connect; the API decides what each role can call. Its only HTTP is the answer to a client that
// doesn't use TLS.
//
// # From a key to certificates
//
// A cluster key is 32 random bytes. Every agent derives the same two
// authorities from it, a member CA and a check CA:
//
//	seed of the member CA = HKDF-SHA256(cluster key, no salt, "are-we-alive awa1 member CA")
//	seed of the check CA  = HKDF-SHA256(cluster key, no salt, "are-we-alive awa1 check CA")
//	key of node names     = HKDF-SHA256(seed of the check CA, no salt, "are-we-alive awa1 node names")
//
// A seed is an Ed25519 private key (RFC 8032). A CA's certificate is a pure
// function of the public keys, so it has the same bytes on every agent. A
// check key is the check CA's seed and the member CA's public key, 64 bytes:
// enough to mint certificates of the check role and to recognise members, and
// nothing else can be derived from it.
//
// A server accepts certificates from both CAs, and a client only from the member CA. The issuing CA determines the
// peer's role.
//
// # Cost of unauthenticated peers
//
// Before checking any signature, both sides check that the peer's certificate has an Ed25519 key and names one of our
// CAs by name and key id (see accept). Further certificates are ignored, so there is no chain search. Next they verify
// the certificate's signature, and last the peer's proof that it has the key. At most 8 KiB (maxHandshake) are read
// before the handshake completes, including data discarded after a refusal, so parsing takes well under a millisecond.
// A typical stranger costs an agent one key exchange and one signature, about a quarter of a millisecond.
//
// The user of Listener or Connect must limit the duration and number of handshakes. After the handshake, crypto/tls
// closes a connection after 16 consecutive records without data (key updates, tickets, empty records).
//
// # Names
//
// An agent's certificate has names under awa.internal. ICANN reserves .internal for private use, so no one can own such
// a name and no public CA can sign it, but an administrator can point agent.awa.internal at an agent in private DNS or
// /etc/hosts. An agent shows its certificate before it authenticates the client, so the certificate has no host name or
// cluster id. The node name appears only as a keyed hash that needs a key to compute. The uid, 128 random bits, is in
// the clear.
//
// Names are checked for correctness, not security: if B takes over A's address, A must not appear alive. Any member can
// mint any name.
//
// # Time
//
// Certificates, including the agents' own, are valid from 1970 to 9999 and need no renewal. Only those from ExportUntil
// expire. A wrong clock must not break a liveness checker, and a board without a battery starts at 1970. A shorter
// lifetime would protect nothing, because anyone who can read a certificate in memory can also read the key and mint
// another. To revoke a certificate, rotate its key: a Keyring without the key refuses it, even on open connections.
// Each change to a Keyring mints a new certificate.
package trust
