package trust

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"time"

	"are-we-alive/pkg/awa"
)

// The files that Export writes.
const (
	CertFile = "cert.pem" // the certificate of the client
	KeyFile  = "key.pem"  // its private key, PKCS #8, mode 0600
	CAFile   = "ca.pem"   // the member CA of each key, for verifying agents
)

// Export writes a client certificate as PEM files to dir, which it creates if necessary. The files are for programs
// that can't read a key file, such as curl, Prometheus and openssl. These must use the server name AnyAgent
// ("agent.awa.internal"), because an agent's certificate has neither its host name nor its node name:
//
//	curl --cacert ca.pem --cert cert.pem --key key.pem \
//	     --connect-to ::n1.example:25483 https://agent.awa.internal/v1/status
//
// In Prometheus, set server_name in tls_config. Common browsers can't use the files, because they don't support Ed25519
// in TLS. The certificate is valid until its key is removed. Don't add ca.pem to a system trust store: any holder of
// the cluster key could then impersonate any server.
//
// Nothing is overwritten: when one of the files exists, none is written and
// the error is an *awa.Fault of awa.ErrBadInput.
func Export(dir string, keys []Key, role awa.Role) error {
	return ExportUntil(dir, keys, role, time.Time{})
}

// ExportUntil is Export of a certificate that expires at a time; the zero time is never.
func ExportUntil(dir string, keys []Key, role awa.Role, until time.Time) error {
	snap, err := newSnapshot(keys, owner{role: role, until: until})
	if err != nil {
		return err
	}
	key, err := x509.MarshalPKCS8PrivateKey(snap.own.PrivateKey)
	if err != nil {
		return fmt.Errorf("write the private key: %w", err)
	}
	var cas []byte
	for _, a := range snap.all {
		cas = append(cas, block("CERTIFICATE", a.member.cert.Raw)...)
	}
	_, absent := os.Lstat(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if absent != nil {
		os.Chmod(dir, 0o755) // overrides the umask; some file systems have no modes
	}
	return writeNew(dir,
		newFile{KeyFile, block("PRIVATE KEY", key), 0o600},
		newFile{CertFile, block("CERTIFICATE", snap.own.Certificate[0]), 0o644},
		newFile{CAFile, cas, 0o644})
}

func block(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}
