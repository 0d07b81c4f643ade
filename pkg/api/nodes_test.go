package api

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// For an agent of the first release, Nodes builds the list from pages of changes. It rejects an incomplete list.
func TestClient_Nodes_firstRelease(t *testing.T) {
	const (
		n1      = `{"id":1,"action":"CREATE","data":{"id":1,"name":"n1","host":"h","port":"1"}}`
		n2      = `{"id":2,"action":"CREATE","data":{"id":2,"name":"n2","host":"h","port":"1"}}`
		again   = `{"id":2,"action":"CREATE","data":{"id":2,"name":"n1","host":"h","port":"1"}}`
		removed = `{"id":3,"action":"DELETE","data":{"id":1}}`
	)
	for name, c := range map[string]struct {
		pages []string // indexed by the parameter since
		want  string   // name of the only node
		wrong string
	}{
		"two pages":            {pages: []string{n1 + "," + n2, "", removed}, want: "n2"},
		"a part":               {pages: []string{n1, ""}, wrong: "it is at change 3, but returned only 1 changes"},
		"two nodes of a name":  {pages: []string{n1 + "," + again}, wrong: "the name n1 is taken by node 1"},
		"changes out of order": {pages: []string{n2}, wrong: "got change 2, expected change 1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != "/v1/changes" {
					w.WriteHeader(http.StatusNotFound)
					fmt.Fprint(w, `{"error":"there is no /v1/nodes here","code":"not_found"}`)
					return
				}
				var since int
				fmt.Sscan(r.FormValue("since"), &since)
				fmt.Fprintf(w, `{"cluster":"c","history":"1-ab","state":3,"changes":[%s]}`, c.pages[since])
			}))
			defer s.Close()
			set, err := newClient(t).Nodes(t.Context(), strings.TrimPrefix(s.URL, "http://"))
			isWantedList := err == nil && len(set.Nodes) == 1 && set.Nodes[0].Name == c.want &&
				set.State == 3 && set.Cluster == "c"
			wrongList := c.wrong == "" && !isWantedList
			wrongErr := c.wrong != "" && !isNoAgent(err, c.wrong)
			if wrongList || wrongErr {
				t.Errorf("Nodes = %+v, %v; want the error %q, or the list if that is empty", set, err, c.wrong)
			}
		})
	}
}

// addrConn is a connection with a fixed remote address.
type addrConn struct {
	net.Conn
	at net.Addr
}

func (r addrConn) RemoteAddr() net.Addr { return r.at }

// The Host header has the IP address that the request goes to. An agent without a key may refuse a DNS alias that it
// doesn't know.
func TestHostOf(t *testing.T) {
	tcp := func(ip, zone string) net.Addr { return &net.TCPAddr{IP: net.ParseIP(ip), Port: 80, Zone: zone} }
	for want, at := range map[string]net.Addr{
		"10.0.0.1:80": tcp("10.0.0.1", ""), "[fe80::1]:80": tcp("fe80::1", "eth0"), "10.0.0.2:80": tcp("::ffff:10.0.0.2", ""),
		"alias.example.com:80": &net.UnixAddr{Name: "x"},
	} {
		if got := hostOf(addrConn{at: at}, "alias.example.com:80"); got != want {
			t.Errorf("%v: %s, want %s", at, got, want)
		}
	}
	for _, addr := range []string{"10.0.0.1:80", "[fe80::1]:80"} {
		if got := hostOf(addrConn{at: tcp("10.0.0.9", "")}, addr); got != addr {
			t.Errorf("%s: %s, want itself", addr, got)
		}
	}
	if got := hostOf(addrConn{at: tcp("fe80::1", "eth0")}, "[fe80::1%eth0]:80"); got != "[fe80::1]:80" {
		t.Errorf("the zone is sent: %s", got)
	}
}
