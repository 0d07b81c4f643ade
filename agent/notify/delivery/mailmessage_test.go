package delivery

import (
	"bytes"
	"io"
	"mime"
	"mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"regexp"
	"strings"
	"testing"
	"time"

	"are-we-alive/test/support/testaid"
)

// mailComposed returns the mail for a URL with further keys, after checking that any server can carry it.
func mailComposed(t *testing.T, keys string, text Text) *mail.Message {
	t.Helper()
	settings, err := mailURL(t, "smtp://h/?from=a@x.test&to=b@x.test"+keys).mailSettings(new(ignoredParts))
	testaid.NoError(t, err)
	raw := settings.message(text, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))
	if regexp.MustCompile(`[^\x00-\x7f]|[^\r]\n|[^\n]{999}`).Match(raw) {
		t.Errorf("the mail has a byte over 127, a bare line feed or a long line:\n%s", raw)
	}
	message, err := mail.ReadMessage(bytes.NewReader(raw))
	testaid.NoError(t, err)
	return message
}

func TestMailSettings_message(t *testing.T) {
	text := Text{Title: strings.Repeat("ö", MaxTitle/2), Body: "a=b\r\n" + strings.Repeat("ü", MaxBody/2-3)}
	message := mailComposed(t, "&subject=[prod]", text)
	for name, want := range map[string]string{"From": "<a@x.test>", "To": "b@x.test", "Subject": "[prod] " + text.Title,
		"Date": "Fri, 02 Jan 2026 03:04:05 +0000", "Auto-Submitted": "auto-generated"} {
		got, err := new(mime.WordDecoder).DecodeHeader(message.Header.Get(name))
		if err != nil || got != want {
			t.Errorf("%s is %q (%v), want %q", name, got, err, want)
		}
	}
	body, err := io.ReadAll(quotedprintable.NewReader(message.Body))
	if err != nil || string(body) != text.Body {
		t.Errorf("the body is %q (%v)", body, err)
	}
	id := message.Header.Get("Message-ID")
	next := mailComposed(t, "", text).Header.Get("Message-ID")
	if id == next || !strings.HasSuffix(id, "@x.test>") {
		t.Errorf("two mails have the ids %s and %s", id, next)
	}
}

func TestMailSettings_message_fromName(t *testing.T) {
	for value, want := range map[string]string{"Ops,+%22night%22": `Ops, "night"`, "K%C3%B6ln,+Ops": "Köln, Ops",
		"%22Ops+Team%22": "Ops Team", "=?utf-8?q?K=C3=B6ln?=": "Köln"} {
		from, err := mailComposed(t, "&fromname="+value, Text{}).Header.AddressList("From")
		if err != nil || len(from) != 1 || from[0].Name != want {
			t.Errorf("fromname=%s is %v (%v), want %s", value, from, err, want)
		}
	}
}

func TestMailSettings_message_addsNoHeader(t *testing.T) {
	message := mailComposed(t, "&fromname=a%0D%0ABcc:c&subject=a%0D%0ABcc:c", Text{Title: "=?utf-8?q?=3Cb=3E?="})
	subject, err := new(mime.WordDecoder).DecodeHeader(message.Header.Get("Subject"))
	if err != nil || message.Header.Get("Bcc") != "" || strings.Contains(subject, "<b>") {
		t.Errorf("the headers are %q (%v)", message.Header, err)
	}
}

func TestMailSettings_message_html(t *testing.T) {
	message := mailComposed(t, "&usehtml=yes", Text{Body: "a &lt; b"})
	_, params, err := mime.ParseMediaType(message.Header.Get("Content-Type"))
	testaid.NoError(t, err)
	parts := multipart.NewReader(message.Body, params["boundary"])
	for _, want := range []string{"a &lt; b", "<pre>a &amp;lt; b</pre>"} {
		part, err := parts.NextPart()
		testaid.NoError(t, err)
		got, err := io.ReadAll(part)
		if err != nil || string(got) != want {
			t.Errorf("a part is %q (%v), want %q", got, err, want)
		}
	}
}
