//go:build system

package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"are-we-alive/test/support/debian"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/testaid"
)

// postfixSetup does what the package's installation does, and opens ports 465 and 587. The settings are Debian's, except
// for the certificate, the host name and the paths. $0 is the unpacked package.
const postfixSetup = `
groupadd --system --force postdrop
id postfix || useradd --system --no-log-init --user-group postfix
rm -rf /etc/postfix
cp -a "$0/etc/postfix" /etc
cd /usr/share/postfix
cat main.cf.debian main.cf.tls >/etc/postfix/main.cf
cp master.cf.dist /etc/postfix/master.cf
cp dynamicmaps.cf /etc/postfix
chmod 755 /etc/mail
mkdir -m 755 /etc/mail/queue
postconf myhostname=example.com alias_maps= smtpd_tls_cert_file=/etc/mail/certificate smtpd_tls_key_file=/etc/mail/key \
	queue_directory=/etc/mail/queue data_directory=/etc/mail/data maillog_file=/etc/mail/log maillog_file_prefixes=/etc
cat >>/etc/postfix/master.cf <<END
submission inet n - y - - smtpd -o syslog_name=postfix/submission -o smtpd_tls_security_level=encrypt
submissions inet n - y - - smtpd -o syslog_name=postfix/submissions -o smtpd_tls_wrappermode=yes
END
`

// unpackedPostfix returns the files of Debian's Postfix, which can't be installed beside Exim. The first call on a machine
// needs the network.
func unpackedPostfix(t *testing.T) string {
	t.Helper()
	cache, err := debian.Cache()
	testaid.NoError(t, err)
	tree, err := cache.Unpack("postfix")
	testaid.NoError(t, err)
	return tree
}

// startPostfix starts Postfix as example.com, and returns a function that reads its log. That function fails the
// test if a client has misbehaved.
func startPostfix(t *testing.T) (readLog func() string) {
	t.Helper()
	tree := unpackedPostfix(t)
	testaid.NoError(t, syscall.Mount("overlay", "/usr", "overlay", syscall.MS_RDONLY, "lowerdir="+tree+"/usr:/usr"))
	trustMailCertificate(t)
	rig.Must(t, "sh", "-ec", postfixSetup, tree)
	rig.StartServer(t, exec.Command("postfix", "start-fg"))
	broken := regexp.MustCompile(`lost connection|SSL_accept error|TLS library problem|improper command|unknown=`)
	readLog = func() string {
		log, _ := os.ReadFile("/etc/mail/log") // it is missing at first
		if complaint := broken.Find(log); complaint != nil {
			t.Fatalf("Postfix has logged %q:\n%s", complaint, log)
		}
		return string(log)
	}
	rig.AwaitText(t, readLog, "daemon started")
	return readLog
}

// TestMail_postfix checks that Postfix logs no broken session, for which CrowdSec would ban the agents' address.
func TestMail_postfix(t *testing.T) {
	if !rig.OwnHostAfter(t, func() { unpackedPostfix(t) }) {
		return
	}
	const agents = 7
	const query = "/?from=awa@example.org&to=ops@example.org"
	readLog := startPostfix(t)
	services := map[int]string{25: "postfix", 465: "postfix/submissions", 587: "postfix/submission"}
	var urls []string
	for port := range services {
		urls = append(urls, fmt.Sprintf(`"smtp://example.com:%d%s"`, port, query))
	}
	awaitSessions := func(count int, commands string) {
		t.Helper()
		for _, service := range services {
			end := regexp.QuoteMeta(service) + `/smtpd\S+ disconnect from [^\n]*` + commands + ` quit=1 commands=`
			rig.AwaitText(t, readLog, fmt.Sprintf(`(?s)(%s.*){%d}`, end, count))
		}
	}
	configure := func(a *rig.Agent, notify string) {
		a.SetConfig(`{"my_name": "` + a.Name + `", "notify": [` + notify + `]}`)
		testaid.NoError(t, os.Chmod(a.Dir+"/cluster_info.json", 0o600))
	}

	key := program.NewKey(t)
	how := "--first"
	var last *rig.Agent
	for i := 1; i <= agents; i++ {
		host := fmt.Sprint("127.0.0.", i)
		last = rig.NewAgent(t, fmt.Sprint("web", i), how, "--key-file", key, "--my-host", host, "--listen", host)
		configure(last, strings.Join(urls, ","))
		last.Start()
		last.AwaitLogLine("registered")
		how = "--join=127.0.0.1"
	}
	awaitSessions(agents, `(ehlo=1|ehlo=2 starttls=1)`)

	last.MustRun("notify test")
	awaitSessions(1, `data=1`)

	configure(last, strings.ReplaceAll(strings.Join(urls, ","), "//", "//awa:mistyped@"))
	refused := last.Run("awa-agent notify test")
	rig.WantText(t, refused.Out+refused.Errors, `refused\s+the\s+login`)
	awaitSessions(1, `auth=0/1`)
}
