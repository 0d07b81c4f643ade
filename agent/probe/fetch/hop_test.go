package fetch

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"are-we-alive/pkg/awa"
)

// hopSeen is a request as its server got it.
type hopSeen struct {
	*http.Request
	dialed string
}

// getAnswered requests a site from servers that answer by a function. It returns once they have all ended.
func getAnswered(t *testing.T, site awa.Website, answer func(net.Conn, hopSeen)) Outcome {
	var servers sync.WaitGroup
	defer servers.Wait()
	return Get(t.Context(), site, Network{
		Addresses: lookUp,
		Dial: func(_ context.Context, _, addr string) (net.Conn, error) {
			client, server := net.Pipe()
			servers.Go(func() {
				defer server.Close()
				if hop, err := http.ReadRequest(bufio.NewReader(server)); err == nil {
					answer(server, hopSeen{hop, addr})
				}
			})
			return client, nil
		},
	})
}

func getScripted(t *testing.T, site awa.Website, answer func(net.Conn)) Outcome {
	return getAnswered(t, site, func(conn net.Conn, _ hopSeen) { answer(conn) })
}

// getRedirected requests a site that redirects with each of the headers in turn, and then works.
func getRedirected(t *testing.T, site awa.Website, headers ...string) (o Outcome, hops []hopSeen) {
	o = getAnswered(t, site, func(conn net.Conn, hop hopSeen) {
		hops = append(hops, hop)
		if len(hops) > len(headers) {
			io.WriteString(conn, "HTTP/1.1 204 No Content\r\n\r\n")
			return
		}
		io.WriteString(conn, "HTTP/1.1 302 Found\r\nContent-Length: 0\r\n"+headers[len(hops)-1]+"\r\n\r\n")
	})
	if o.Err != nil {
		t.Fatalf("%+v: got %v, want it online", site, o.Err)
	}
	return o, hops
}

func TestGet_sendsWhatABrowserSends(t *testing.T) {
	for location, want := range map[string]string{
		"http://shop.test:80/":       "shop.test/",
		"/a%20b/50%-off/100%#5%":     "shop.test/a%20b/50%25-off/100%25",
		"/sale?off=50%":              "shop.test/sale?off=50%",
		"http://shop.test:/":         "shop.test/",
		"http://shop.test:443/":      "shop.test:443/",
		"http://Login.test:8080":     "login.test:8080/",
		"http://bücher.test:80/":     "xn--bcher-kva.test/",
		`/a ü?b=c "ü"&d=%20+/#there`: "shop.test/a%20%C3%BC?b=c%20%22%C3%BC%22&d=%20+/",
	} {
		_, hops := getRedirected(t, awa.Website{URL: "http://shop.test:80/?ü"}, "Location: "+location)
		for i, want := range []string{"shop.test/?%C3%BC", want} {
			accept := hops[i].Header.Get("Accept")
			if got := hops[i].Host + hops[i].RequestURI; got != want || !strings.HasPrefix(accept, "text/html,") {
				t.Errorf("%s: request %d is for %s as %s, want %s as HTML", location, i+1, got, accept, want)
			}
		}
	}
}

func TestGet_returnsCookiesAsTheyCame(t *testing.T) {
	for _, cookie := range []string{`state={"a":1}`, "lang=de,en", "shop[lang]=de", "city=Köln", `a="b c"`, "a=%2B+%=", "a="} {
		_, hops := getRedirected(t, awa.Website{URL: "http://shop.test/"},
			"Location: /\r\nSet-Cookie: "+cookie+"; Path=/\r\nSet-Cookie: elsewhere=1; Path=/admin",
			"Location: /", "Location: http://login.test/")
		for i, want := range []string{"", cookie, cookie, ""} {
			if got := hops[i].Header.Get("Cookie"); got != want {
				t.Errorf("%s: request %d has the cookies %q, want %q", cookie, i+1, got, want)
			}
		}
	}
}

func TestGet_limitsCookies(t *testing.T) {
	for size, want := range map[int]int{30: maxCookies, 800: maxCookieBytes / 800} {
		value := strings.Repeat("v", size-len("set-cookie: c000=\r\n"))
		var headers []string
		for hop := range 3 {
			header := "Location: /"
			for i := range 100 {
				header += fmt.Sprintf("\r\nset-cookie: c%d%02d=%s", hop, i, value)
			}
			headers = append(headers, header)
		}
		_, hops := getRedirected(t, awa.Website{URL: "http://shop.test/"}, headers...)
		if got := len(hops[3].Cookies()); got != want {
			t.Errorf("of 300 cookies of %d bytes, %d come back, want %d", size, got, want)
		}
	}
}

func TestGet_ignoresOnlyTheCookieThatIsTooLong(t *testing.T) {
	long := strings.Repeat("v", 3*maxCookieLine)
	_, hops := getRedirected(t, awa.Website{URL: "http://shop.test/"},
		"Set-Cookie: a=1\r\nSet-Cookie: b="+long+"\r\n folded\r\nSet-Cookie: c=3\r\nLocation: /"+long)
	if got := hops[1].Header.Get("Cookie"); got != "a=1; c=3" || hops[1].RequestURI != "/"+long {
		t.Errorf("got %.40q for a path of %d bytes, want a and c for the whole path", got, len(hops[1].RequestURI))
	}
}

func TestGet_limitsTheHeader(t *testing.T) {
	for size, want := range map[int]string{250 << 10: "", 260 << 10: "bad_reply"} {
		synctest.Test(t, func(t *testing.T) {
			o := getScripted(t, awa.Website{URL: "http://shop.test/"}, func(conn net.Conn) {
				io.WriteString(conn, "HTTP/1.1 204 No Content\r\nLink: "+strings.Repeat("x", size)+"\r\n\r\n")
			})
			if got, _, _ := strings.Cut(verdictOf(o), ":"); got != want {
				t.Errorf("a header of %d bytes: got %q, want %q", size, got, want)
			}
		})
	}
}
