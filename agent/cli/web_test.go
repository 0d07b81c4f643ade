package cli

import (
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// wantPage checks that out names the page at addr, and that an agent serves it.
func wantPage(t *testing.T, out, addr string) {
	t.Helper()
	want := "\nStatus page: http://" + addr + "/\nEvery user of this server can read it without a key"
	if !strings.Contains(out, want) {
		t.Errorf("it prints\n%s\nwithout\n%s", out, want)
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + addr + "/metrics")
	testaid.NoError(t, err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("the port answers %s", resp.Status)
	}
}

func (b *testServer) config() string {
	b.t.Helper()
	text, err := os.ReadFile(b.dir + "/cluster_info.json")
	testaid.NoError(b.t, err)
	return string(text)
}

// With --web, init and join open the page on a new server, and open or move it on a server that is set up.
func TestSetup_web(t *testing.T) {
	testaid.Slow(t)
	web1, token := startCluster(t, "web1")
	first := testaid.FreeAddr(t)
	wantPage(t, web1.mustRun("", &initCmd{Web: first}), first)
	if out := web1.mustRun("", &initCmd{Web: first}); !strings.Contains(out, "The service is already running") {
		t.Errorf("run twice, it prints\n%s", out)
	}

	before := web1.config()
	moved := testaid.FreeAddr(t)
	wantPage(t, web1.mustRun("", &initCmd{Web: moved}), moved)
	if want := strings.Replace(before, first, moved, 1); web1.config() != want {
		t.Errorf("the configuration is\n%s\nwant\n%s", web1.config(), want)
	}

	writeFile(t, web1.dir, "cluster_info.json", before, 0o640) // as if init had been interrupted before the restart
	wantPage(t, web1.mustRun("", &initCmd{Web: first}), first)

	web2 := newTestServer(t, "web2")
	joined := testaid.FreeAddr(t)
	wantPage(t, web2.mustRun("", &joinCmd{Host: web1.addr, Token: []string{token}, Web: joined}), joined)

	web2.noSystemd = true
	if out := web2.mustRun("", &initCmd{Web: testaid.FreeAddr(t)}); !strings.Contains(out, "restart the agent yourself") {
		t.Errorf("without systemd, it prints\n%s", out)
	}
}

// A page on all addresses gets the server's name, and a warning.
func TestInit_webOnAllAddresses(t *testing.T) {
	b := newTestServer(t, "web1")
	b.noSystemd = true
	b.host = "web1"
	writeFile(t, b.dir, "cluster_info.json", `{"listen": "`+b.addr+`"}`, 0o644)
	_, port, _ := net.SplitHostPort(testaid.FreeAddr(t))
	want := "Status page: http://web1:" + port + "/\nAnyone who reaches port " + port + " can read it without a key"
	if out := b.mustRun("", &initCmd{Web: ":" + port}); !strings.Contains(out, want) {
		t.Errorf("it prints\n%s\nwithout\n%s", out, want)
	}
}

// An address that the agent couldn't open changes nothing.
func TestInit_wrongWeb(t *testing.T) {
	b := newTestServer(t, "web1")
	before := b.config()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	defer taken.Close()
	for web, want := range map[string]string{
		"8080":                "8080 is a port without an address",
		"127.0.0.1:99999":     "99999",
		"http://127.0.0.1/":   "--web: ",
		"127.0.0.1:0":         "port 0 changes at every start",
		"127.0.0.1:80":        "the service can't open a port below 1024",
		"192.0.2.1":           "use an address of 127.0.0.1, or :25484 for all",
		b.addr:                "is the agent's own port",
		taken.Addr().String(): "another program uses port",
	} {
		_, err := b.run("", &initCmd{Web: web})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("--web %s: the error is %v, want %s", web, err, want)
		}
		if b.config() != before {
			t.Fatalf("--web %s has written\n%s", web, b.config())
		}
	}
}
