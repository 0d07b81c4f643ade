package delivery

import (
	"net/http"
	"os"
	"strings"
)

// The variables that replace the system's certificates; see crypto/x509.
const (
	CertFileVariable = "SSL_CERT_FILE"
	CertDirVariable  = "SSL_CERT_DIR"
)

// Environment returns the variables that decide how this process reaches u, by their names in upper case. Each value is
// a hash, because the address of a proxy can have a password.
func (u URL) Environment() map[string]string {
	all := map[string]string{}
	add := func(name, value string) {
		if value != "" {
			all[name] = URL{secret: &value}.ID()
		}
	}
	service := u.endpoint()
	if service == nil {
		return all
	}
	if proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: service}); proxy != nil { // a message reports the error
		add(strings.ToUpper(service.Scheme)+"_PROXY", proxy.String())
	}
	if service.Scheme != "http" {
		add(CertFileVariable, os.Getenv(CertFileVariable))
		add(CertDirVariable, os.Getenv(CertDirVariable))
	}
	return all
}
