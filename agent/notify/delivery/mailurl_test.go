package delivery

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

func mailURL(t *testing.T, text string) URL {
	t.Helper()
	u, err := ParseURL(text)
	testaid.NoError(t, err)
	return u
}

func TestURL_mailSettings(t *testing.T) {
	const usual = "?from=a@x.test&to=b@x.test"
	for rest, change := range map[string]func(*mailSettings){
		"h/" + usual: func(*mailSettings) {},
		"h?FromAddress=a@x.test&ToAddresses=b@x.test,": func(*mailSettings) {},
		"h" + usual + "&from=a@x.test&clienthost=auto": func(*mailSettings) {},
		"h" + usual + "&auth=Unknown&encryption=Auto":  func(*mailSettings) {},
		"h" + usual + "&encryption=None":               func(*mailSettings) {},
		"/" + usual:                                    func(s *mailSettings) { s.host = "localhost" },
		"h" + usual + "&encryption=ImplicitTLS":        func(s *mailSettings) { s.implicitTLS = true },
		"h:465" + usual:                                func(s *mailSettings) { s.port, s.implicitTLS = "465", true },
		"h:465" + usual + "&encryption=explicittls":    func(s *mailSettings) { s.port = "465" },
		"u@h" + usual:                                  func(s *mailSettings) { s.user, s.auth = "u", smtpAuto },
		"u:%23@h" + usual + "&auth=None":               func(s *mailSettings) { s.user, s.password = "u", "#" },
		"h" + usual + "&auth=CRAMMD5":                  func(s *mailSettings) { s.auth = smtpCRAMMD5 },
		"h" + usual + "&StartTLS=No":                   func(s *mailSettings) { s.startTLS = false },
		"h" + usual + "&usestarttls=0":                 func(s *mailSettings) { s.startTLS = false },
		"h" + usual + "&requirestarttls=true":          func(s *mailSettings) { s.requireStartTLS = true },
		"h" + usual + "&skiptlsverify=Y":               func(s *mailSettings) { s.skipTLSVerify = true },
		"h" + usual + "&UseHTML=1":                     func(s *mailSettings) { s.html = true },
		"h" + usual + "&clienthost=localhost":          func(s *mailSettings) { s.clientHost = "localhost" },
		"h" + usual + "&timeout=30s":                   func(s *mailSettings) { s.timeout = 30 * time.Second },
		"h" + usual + "&title=a+b":                     func(s *mailSettings) { s.subject = "a b" },
		"h" + usual + "&fromname=a+b":                  func(s *mailSettings) { s.fromName = "a b" },
		"h?from=a+1@x.test&to=b@x.test":                func(s *mailSettings) { s.from = "a+1@x.test" },
		"h?from=a@x.test&to=root,+b+1@x.test&to=+1@x.test": func(s *mailSettings) {
			s.to = []string{"root", "b+1@x.test", "+1@x.test"}
		},
	} {
		want := mailSettings{host: "h", port: "25", auth: smtpNoAuth, startTLS: true, from: "a@x.test"}
		want.to = []string{"b@x.test"}
		change(&want)
		got, err := mailURL(t, "smtp://"+rest).mailSettings(new(ignoredParts))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s means %+v (%v), want %+v", rest, got, err, want)
		}
	}
}

func TestURL_checkMail(t *testing.T) {
	const usual = "smtp://u:hush@h/?from=a@x.test&to=b@x.test"
	testaid.NoError(t, mailURL(t, usual).Check())
	for text, want := range map[string]string{
		"smtp://h/?to=b@x.test":             "add from=ADDRESS",
		"smtp://h/?from=a@x.test&to=,":      "add to=ADDRESS",
		"smtp://h/?from=hush,a@x.test&to=b": "put a name in fromname",
		"smtp://h:0/?from=a&to=b":           "between 1 and 65535",
		"smtp+tls://h/?from=a&to=b":         "must start with smtp://",
		usual + ";hush@x.test":              "separate recipients with commas",
		usual + "+hush@x.test":              "separated by commas",
		usual + "%0D%0ABcc:hush":            "to must be addresses",
		usual + "&auth=hush":                "auth must be auto, ",
		usual + "&encryption=hush":          "encryption must be auto, ",
	} {
		err := mailURL(t, text).Check()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s is refused with %v, want %q", text, err, want)
		}
	}
}

// The texts are exact, because ledgers are stored under their hash.
func TestURL_eachRecipient(t *testing.T) {
	const server = "smtp://u:p%23@h:587/?"
	for query, want := range map[string][]string{
		"to=b+1@x&from=a@x":           {"to=b+1@x&from=a@x"},
		"to=b@x,&from=a@x":            {"to=b@x,&from=a@x"},
		"to=b+1@x,+c%2B2@x,&from=a@x": {"from=a%40x&to=b+1%40x", "from=a%40x&to=c%2B2%40x"},
		"from=a&ToAddresses=b,c":      {"ToAddresses=b&from=a", "ToAddresses=c&from=a"},
		"from=a&to=b&to=c,d":          {"from=a&to=b", "from=a&to=c", "from=a&to=d"},
		"from=a&to=b&toaddresses=c,b": {"from=a&to=b", "from=a&toaddresses=c"},
		"from=a&to=%20b,%20c":         {"from=a&to=b", "from=a&to=c"},
		"from=a&to=b,b":               {"from=a&to=b"},
		"from=a&to=+1@x,+2@x":         {"from=a&to=+1%40x", "from=a&to=+2%40x"},
	} {
		var got []string
		for _, one := range mailURL(t, server+query).eachRecipient() {
			got = append(got, strings.TrimPrefix(one.reveal(), server))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s is split into %q, want %q", query, got, want)
		}
	}
}
