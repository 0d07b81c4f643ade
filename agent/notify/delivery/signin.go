package delivery

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

var (
	passwordField = regexp.MustCompile(`(?i)<input\b[^>]*\btype\s*=\s*["']?password`)
	titleOrForm   = regexp.MustCompile(`(?is)<title\b[^<]*|<form\b.*?(</form|$)`)
	signInWords   = regexp.MustCompile(`(?i)\b(sign|log)[ -]?(in|on)\b`)
)

// readSignInPage returns the body of a response if that is a page that asks for a login, and otherwise "". Any other page
// can be a webhook's way to say thanks.
func readSignInPage(res *http.Response) string {
	if !strings.Contains(strings.ToLower(res.Header.Get("Content-Type")), "html") {
		return ""
	}
	body, _ := io.ReadAll(io.LimitReader(res.Body, maxAnswer)) // if the page breaks off, its start decides
	page := strings.TrimSpace(string(body))
	if passwordField.MatchString(page) || slices.ContainsFunc(titleOrForm.FindAllString(page, -1), signInWords.MatchString) {
		return page
	}
	return ""
}
