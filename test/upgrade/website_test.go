//go:build system

package upgrade

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// lastWithoutWebsites is the last release that takes a website for a port.
const lastWithoutWebsites = "34ab74e1"

// websiteCluster is a cluster of three agents, and a web server whose certificate expires soon.
type websiteCluster struct {
	*cluster
	url   string                 // its path /down answers 503
	sites map[string]awa.Website // as the node list must have them
}

// TestWebsite adds websites once no release runs, takes an agent back to the release, and upgrades it again.
func TestWebsite(t *testing.T) {
	t.Parallel()
	c := newWebsiteCluster(t)
	c.start(3)
	agent, check := program.Path("awa-agent"), program.Path("check_awa")
	back, others := c.agents[0], c.agents[1:]

	c.upgradeBetweenRefusals()
	c.run(agent, back, "node", "add", "shop", c.url+"/?a=1&b=2", "--contains", `"status":"up"`, "--status", "200,401")
	c.run(agent, back, "node", "add", "down", c.url+"/down", "--insecure")
	c.awaitExit(check, back, "shop", 1) // the certificate
	// Without --keep-longer, a release that leads ends the silence, because it sees no problem.
	c.run(agent, back, "node", "maintain", "shop", "--only", string(awa.CertificateExpires), "--for", "7d", "--keep-longer")
	c.awaitSameLength(c.agents...)
	silence := c.node(back, "shop").Extra[awa.KeySilenced]
	c.awaitRightStates(c.agents...)

	c.downgradeInPlace(back)
	for _, plugin := range []string{c.check, check} {
		c.awaitExit(plugin, back, "shop", 0)
		c.awaitExit(plugin, back, "down", 0) // its port is open
	}
	for _, command := range []string{"node list", "changes", "events", "node set shop --label role=web"} {
		out, err := c.try(c.agent, back, strings.Fields(command)...)
		testaid.NoError(t, err)
		rig.WantText(t, out, "shop")
	}
	c.upgrade(others[0]) // it judges the websites again, with the release as a witness
	c.awaitConfirmedOutage(others...)
	c.awaitRightStates(others...)

	c.upgrade(back)
	c.awaitRightStates(c.agents...)
	c.awaitSameLength(c.agents...)
	for _, a := range c.agents {
		for name, want := range c.sites {
			if got := c.node(a, name).Website(); !reflect.DeepEqual(got, &want) {
				t.Errorf("%s lists %s as %+v, want %+v", a.Name, name, got, want)
			}
		}
		shop := c.node(a, "shop")
		if shop.Labels["role"] != "web" || !slices.Equal(shop.Extra[awa.KeySilenced], silence) {
			t.Errorf("%s lists %+v, want the release's label and the silence %s", a.Name, shop, silence)
		}
	}
}

func newWebsiteCluster(t *testing.T) *websiteCluster {
	t.Helper()
	web := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/down" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		io.WriteString(w, `{"status":"up"}`)
	}))
	web.TLS = &tls.Config{Certificates: []tls.Certificate{servicesCertificate(t)}}
	web.Config.ErrorLog = log.New(io.Discard, "", 0) // the release connects without a handshake
	web.StartTLS()
	t.Cleanup(web.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	write(t, roots, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})))

	c := &websiteCluster{cluster: newCluster(t, lastWithoutWebsites, "", 3), url: web.URL}
	c.sites = map[string]awa.Website{
		"shop": {URL: web.URL + "/?a=1&b=2", Contains: `"status":"up"`, Status: []int{200, 401}},
		"down": {URL: web.URL + "/down", Insecure: true},
	}
	for _, a := range c.agents {
		a.Env = []string{"SSL_CERT_FILE=" + roots}
	}
	return c
}

// upgradeBetweenRefusals upgrades the agents one at a time. Until the last one, node add must name the older ones.
func (c *websiteCluster) upgradeBetweenRefusals() {
	c.t.Helper()
	for i, older := range []string{"a1, a2 and a3", "a2 and a3", "a3"} {
		_, err := c.try(program.Path("awa-agent"), c.agents[0], "node", "add", "shop", c.url)
		if want := ": " + older + " would watch only the port"; !strings.Contains(fmt.Sprint(err), want) {
			c.t.Fatalf("node add returns %v, want %q", err, want)
		}
		c.upgrade(c.agents[i])
		c.awaitOK(c.check, 3)
	}
}

// awaitRightStates waits until both versions of check_awa are OK for the silenced website, and CRITICAL for the 503.
func (c *websiteCluster) awaitRightStates(agents ...*program.Agent) {
	c.t.Helper()
	for _, a := range agents {
		for _, check := range []string{c.check, program.Path("check_awa")} {
			c.awaitExit(check, a, "shop", 0)
			c.awaitExit(check, a, "down", 2)
		}
	}
}

// awaitExit waits until a check_awa ends with a code for one node.
func (c *websiteCluster) awaitExit(check string, at *program.Agent, node string, code int) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() error {
		if r := run(c.t, check, "-H", at.Addr(), "-k", c.key, "-t", "20", "--node", node); r.Code != code {
			return fmt.Errorf("%s for %s at %s gives %+v, want the exit code %d", check, node, at.Name, r, code)
		}
		return nil
	})
}

// awaitConfirmedOutage waits until the agents have confirmed the 503, which takes many sweeps after a start. Meanwhile,
// none may take the open port for an answer.
func (c *websiteCluster) awaitConfirmedOutage(agents ...*program.Agent) {
	c.t.Helper()
	testaid.Await(c.t, time.Minute, func() (err error) {
		for _, a := range agents {
			n := c.status(a, "down")
			switch {
			case n.Verdict == awa.Online, n.Verdict == awa.Unreachable:
				c.t.Fatalf("%s sees a website that answers 503 as %s", a.Name, n.Verdict)
			case n.Verdict != awa.Offline, n.Cause() != awa.CauseHTTPStatus, n.Web == nil, !n.Web.Confirmed:
				err = fmt.Errorf("%s sees %+v, want a confirmed outage", a.Name, n)
			}
		}
		return err
	})
}

func (c *websiteCluster) node(at *program.Agent, name string) awa.Node {
	return c.status(at, name).Node
}

// status returns an agent's view of a node.
func (c *websiteCluster) status(at *program.Agent, name string) awa.NodeStatus {
	c.t.Helper()
	client := api.NewClient(api.ClientConfig{})
	defer client.Close()
	status, err := client.ClusterStatus(c.t.Context(), at.Addr(), false)
	testaid.NoError(c.t, err)
	i := slices.IndexFunc(status.Nodes, func(n awa.NodeStatus) bool { return n.Node.Name == name })
	if i < 0 {
		c.t.Fatalf("the list of %s lacks %s", at.Name, name)
	}
	return status.Nodes[i]
}
