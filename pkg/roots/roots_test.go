package roots

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"are-we-alive/test/support/testaid"
)

func newCA(t *testing.T, name string) string {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	cert := &x509.Certificate{Subject: pkix.Name{CommonName: name}}
	der, err := x509.CreateCertificate(rand.Reader, cert, cert, public, key)
	testaid.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func newStore(t *testing.T) (s *store, bundle, dir string) {
	t.Setenv("SSL_CERT_FILE", "")
	t.Setenv("SSL_CERT_DIR", "")
	bundle, dir = filepath.Join(t.TempDir(), "bundle.pem"), filepath.Join(t.TempDir(), "certs")
	return &store{bundles: []string{bundle + ".missing", bundle}, dirs: []string{dir}}, bundle, dir
}

func write(t *testing.T, path, text string) {
	testaid.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testaid.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

func wantTrusted(t *testing.T, s *store, when, certs string) {
	t.Helper()
	want := x509.NewCertPool()
	want.AppendCertsFromPEM([]byte(certs))
	if !s.current().Equal(want) {
		t.Errorf("%s: the wrong certificates are trusted", when)
	}
}

func TestStore_followsChanges(t *testing.T) {
	s, bundle, dir := newStore(t)
	public, own := newCA(t, "public"), newCA(t, "own")
	wantTrusted(t, s, "without files", "")
	write(t, bundle, public)
	wantTrusted(t, s, "with a bundle", public)
	if first := s.current(); s.current() != first {
		t.Error("unchanged files are read again")
	}
	write(t, bundle, public+own)
	wantTrusted(t, s, "after adding a CA", public+own)
	write(t, bundle, own)
	wantTrusted(t, s, "after removing a CA", own)
	write(t, filepath.Join(dir, "public.pem"), public)
	wantTrusted(t, s, "with a directory", public+own)
}

func TestStore_variablesReplaceThePlaces(t *testing.T) {
	s, bundle, dir := newStore(t)
	write(t, bundle, newCA(t, "public"))
	write(t, filepath.Join(dir, "a.pem"), newCA(t, "local"))
	inFile, inDir := newCA(t, "file"), newCA(t, "directory")
	write(t, bundle+".own", inFile)
	write(t, filepath.Join(dir+".own", "b.pem"), inDir)
	t.Setenv("SSL_CERT_FILE", bundle+".own")
	t.Setenv("SSL_CERT_DIR", dir+".missing:"+dir+".own")
	wantTrusted(t, s, "with both variables", inFile+inDir)
}

func TestStore_keepsItsPoolWithoutDescriptors(t *testing.T) {
	s, bundle, _ := newStore(t)
	public, own := newCA(t, "public"), newCA(t, "own")
	write(t, bundle, public)
	s.current()
	write(t, bundle, public+own)
	var limit syscall.Rlimit
	testaid.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	testaid.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}))
	wantTrusted(t, s, "without descriptors", public)
	testaid.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit))
	wantTrusted(t, s, "with descriptors again", public+own)
}
