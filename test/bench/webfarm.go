package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"
)

// webFarm serves HTTPS websites, each at a loopback address of its own. As on the Internet, each sends its own certificate
// and an intermediate one.
type webFarm struct {
	urls       []string
	rootFile   string // the certificate that clients must trust
	fromAgents atomic.Int64
	page       http.HandlerFunc
	server     http.Server
}

// startWebFarm starts up to 250 websites with one page, and writes the root certificate into dir.
func startWebFarm(dir string, sites int, page http.HandlerFunc) (*webFarm, error) {
	f := &webFarm{rootFile: filepath.Join(dir, "root.pem"), page: page}
	f.server.Handler = f
	f.server.ErrorLog = log.New(io.Discard, "", 0) // an agent that stops breaks its handshakes off
	root, err := issue("root", nil, nil)
	if err != nil {
		return nil, err
	}
	intermediate, err := issue("intermediate", nil, root)
	if err != nil {
		return nil, err
	}
	rootText := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Leaf.Raw})
	if err := os.WriteFile(f.rootFile, rootText, 0o600); err != nil {
		return nil, err
	}
	for i := range sites {
		if err := f.serve(net.IPv4(127, 0, 2, byte(1+i)), intermediate); err != nil {
			f.stop()
			return nil, err
		}
	}
	return f, nil
}

// serve starts the website at an address.
func (f *webFarm) serve(ip net.IP, issuer *tls.Certificate) error {
	cert, err := issue(ip.String(), ip, issuer)
	if err != nil {
		return err
	}
	ln, err := tls.Listen("tcp", ip.String()+":0", &tls.Config{Certificates: []tls.Certificate{*cert}})
	if err != nil {
		return err
	}
	f.urls = append(f.urls, fmt.Sprintf("https://%s/health", ln.Addr()))
	go f.server.Serve(ln) // until stop
	return nil
}

// ServeHTTP answers with the page, and counts the requests of agents.
func (f *webFarm) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if strings.Contains(r.UserAgent(), "awa-agent") {
		f.fromAgents.Add(1)
	}
	f.page(w, r)
}

// trusting returns the start of a command whose program trusts the farm.
func (f *webFarm) trusting() []string { return []string{"env", "SSL_CERT_FILE=" + f.rootFile} }

func (f *webFarm) stop() { f.server.Close() }

// issue returns a certificate for an address, or for an authority if ip is nil. Without an issuer, it is self-signed.
func issue(name string, ip net.IP, issuer *tls.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(0, 3, 0),
		BasicConstraintsValid: true, IsCA: ip == nil,
	}
	if ip != nil {
		template.IPAddresses = []net.IP{ip}
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	if err != nil {
		return nil, err
	}
	cert := &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	if ip != nil {
		cert.Certificate = append(cert.Certificate, issuer.Leaf.Raw)
	}
	cert.Leaf, err = x509.ParseCertificate(der)
	return cert, err
}
