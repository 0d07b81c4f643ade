package delivery

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"html"
	"mime"
	"mime/quotedprintable"
	"net/mail"
	"strconv"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// message returns text as a mail (RFC 5322). Everything except the addresses is encoded as ASCII, in lines that any
// server accepts.
func (s *mailSettings) message(text Text, now time.Time) []byte {
	_, domain, found := strings.Cut(s.from, "@")
	if !found {
		domain = "are-we-alive.invalid"
	}
	var b bytes.Buffer
	mailHeader(&b, "Date", now.Format(time.RFC1123Z))
	mailHeader(&b, "From", strings.TrimSpace(mailDisplayName(s.fromName)+" <"+s.from+">"))
	mailHeader(&b, "To", strings.Join(s.to, ",\r\n "))
	mailHeader(&b, "Subject", mailSubject(s.subject, text.Title))
	mailHeader(&b, "Message-ID", "<"+rand.Text()+"@"+domain+">")
	mailHeader(&b, "Auto-Submitted", "auto-generated") // RFC 3834: no out-of-office replies
	mailHeader(&b, "MIME-Version", "1.0")
	if !s.html {
		mailPart(&b, "text/plain", text.Body)
		return b.Bytes()
	}
	boundary := rand.Text()
	mailHeader(&b, "Content-Type", "multipart/alternative; boundary="+boundary)
	fmt.Fprintf(&b, "\r\n--%s\r\n", boundary)
	mailPart(&b, "text/plain", text.Body)
	fmt.Fprintf(&b, "\r\n--%s\r\n", boundary)
	mailPart(&b, "text/html", "<pre>"+html.EscapeString(text.Body)+"</pre>")
	fmt.Fprintf(&b, "\r\n--%s--\r\n", boundary)
	return b.Bytes()
}

// mailHeader writes a header, with a line for each encoded word.
func mailHeader(b *bytes.Buffer, name, value string) {
	fmt.Fprintf(b, "%s: %s\r\n", name, strings.ReplaceAll(value, "?= =?", "?=\r\n =?"))
}

// mailPart writes the last headers of a part, and its content.
func mailPart(b *bytes.Buffer, mediaType, content string) {
	mailHeader(b, "Content-Type", mediaType+"; charset=UTF-8")
	mailHeader(b, "Content-Transfer-Encoding", "quoted-printable")
	b.WriteString("\r\n")
	w := quotedprintable.NewWriter(b) // writing to a buffer can't fail
	w.Write([]byte(content))
	w.Close()
}

func mailSubject(prefix, title string) string {
	subject := strings.TrimSpace(words.Shorten(awa.CleanText(prefix), MaxTitle) + " " + title)
	// A mail client would decode an encoded word in untrusted text, and undo what Plain did.
	subject = strings.ReplaceAll(subject, "=?", "= ?")
	return mime.QEncoding.Encode("utf-8", subject)
}

// mailDisplayName returns name quoted or encoded for a header. The user may have done that already.
func mailDisplayName(name string) string {
	prepared := strings.HasPrefix(name, `"`) || strings.HasPrefix(name, "=?")
	parsed, err := mail.ParseAddress(name + " <name@example.org>")
	if prepared && err == nil {
		name = parsed.Name
	}
	name = words.Shorten(awa.CleanText(name), MaxTitle)
	encoded := mime.BEncoding.Encode("utf-8", name)
	if name == "" || encoded != name {
		return encoded
	}
	return strconv.Quote(name)
}
