package api

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/socket"
)

// This file reads as much of HTTP/1.1 (RFC 9112) as agents send. It stays in place of net/http for two reasons: it is the
// hot path of every check, and linking net/http alone costs check_awa 5 %. The parser is strict: it refuses an answer
// with ambiguous framing.

// Errors of reading an answer, except those of the connection.
var (
	// errNoAgent means that a program other than an agent answered.
	errNoAgent   error = awa.Faultf(awa.ErrNoAgent, "something answers there that is not an awa-agent")
	errTruncated       = errors.New("the connection was closed in the middle of the answer")
	errTooLarge        = errors.New("over the limit")
)

// malformed returns the error for invalid HTTP/1.1. why names the invalid part.
func malformed(why string) error { return fmt.Errorf("%w (HTTP: %s)", errNoAgent, why) }

// invalidAnswer returns the error for an answer whose content no agent sends, or nil if why is nil.
func invalidAnswer(why error) error {
	if why == nil || errors.Is(why, errNoAgent) {
		return why
	}
	return fmt.Errorf("%w: %s", errNoAgent, awa.CleanText(why.Error()))
}

// response is an answer that was read whole. It is valid until its answerReader reads again.
type response struct {
	status  int
	headers []byte // as they were sent, each followed by "\n"
	body    []byte
	last    bool // the connection serves no further request

	roundTrip time.Duration // only of a ping
}

// value returns a header, or "".
func (r *response) value(name string) string {
	value, _ := r.lookUp(name)
	return value
}

// lookUp returns a header, and reports whether there is one. The values of a repeated header are joined by commas.
func (r *response) lookUp(name string) (value string, ok bool) {
	for line := range bytes.Lines(r.headers) {
		isNamed := len(line) > len(name) && line[len(name)] == ':' && bytes.EqualFold(line[:len(name)], []byte(name))
		if !isNamed {
			continue
		}
		if ok {
			value += ","
		}
		value += string(bytes.Trim(line[len(name)+1:], " \t\n"))
		ok = true
	}
	return value, ok
}

// answerReader reads answers, and reuses its memory for each. Its methods return errTooLarge at most one buffer beyond
// the limit.
type answerReader struct {
	br       *bufio.Reader
	left     int // bytes until the limit
	line     []byte
	body     bytes.Buffer
	response response
}

// read reads an answer of up to most bytes. If the status is not want and the body exceeds MaxRefusal, it drops the body.
func (in *answerReader) read(most, want int) (*response, error) {
	in.left = MaxHead
	in.body.Reset()
	r, err := in.readHead()
	for err == nil && r.status < statusOK && r.status != statusSwitching { // a proxy may send such answers first
		r, err = in.readHead()
	}
	switch {
	case errors.Is(err, io.EOF):
		return nil, socket.ErrClosed
	case err == errTooLarge:
		return nil, malformed("its head is too long")
	case err != nil:
		return nil, err
	}
	in.left += most - MaxHead
	if r.status != want {
		in.left = min(in.left, MaxRefusal)
	}
	err = in.readBody(r)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return nil, errTruncated
	case err == errTooLarge && r.status != want:
		r.last = true // such as a web page: report the status, not the size
	case err == errTooLarge:
		return nil, fmt.Errorf("%w (its answer is larger than %d KiB)", errNoAgent, most>>10)
	case err != nil:
		return nil, err
	default:
		r.body = in.body.Bytes()
	}
	return r, nil
}

func (in *answerReader) readHead() (*response, error) {
	line, err := in.readLine()
	if err != nil {
		return nil, err
	}
	version, rest, _ := bytes.Cut(line, []byte(" "))
	code, _, _ := bytes.Cut(rest, []byte(" "))
	status, err := strconv.ParseUint(string(code), 10, 16)
	validStatus := err == nil && len(code) == 3 && status >= 100
	isHTTP10 := string(version) == "HTTP/1.0"
	validVersion := isHTTP10 || string(version) == "HTTP/1.1"
	if !validStatus || !validVersion {
		return nil, malformed("its first line")
	}
	r := &in.response
	*r = response{status: int(status), headers: r.headers[:0], last: isHTTP10}
	for {
		line, err := in.readLine()
		if err != nil || len(line) == 0 {
			return r, err
		}
		name, _, ok := bytes.Cut(line, []byte(":"))
		if !ok || len(name) == 0 || slices.ContainsFunc(name, notToken) {
			return nil, malformed("a header")
		}
		r.headers = append(r.headers, line...)
		r.headers = append(r.headers, '\n')
	}
}

// notToken reports whether c is invalid in a header name (RFC 9110, 5.6.2).
func notToken(c byte) bool {
	switch c {
	case '"', '(', ')', ',', '/', ':', ';', '<', '=', '>', '?', '@', '[', '\\', ']', '{', '}':
		return true
	}
	return c <= ' ' || c > '~'
}

// readLine returns a line without its line break. It is valid until the next call.
func (in *answerReader) readLine() (line []byte, err error) {
	in.line = in.line[:0]
	for {
		var part []byte
		part, err = in.br.ReadSlice('\n')
		in.line = append(in.line, part...)
		in.left -= len(part)
		if in.left < 0 || len(in.line) > MaxLine {
			return nil, errTooLarge
		}
		if err != bufio.ErrBufferFull {
			break
		}
	}
	line, endsWithCRLF := bytes.CutSuffix(in.line, []byte("\r\n"))
	if err != nil {
		return line, err
	}
	if !endsWithCRLF || slices.ContainsFunc(line, isControl) {
		return line, malformed("a line of its head")
	}
	return line, nil
}

// isControl reports whether c is an ASCII control character other than a tab.
func isControl(c byte) bool { return c != '\t' && (c < ' ' || c == 0x7f) }

// readBody reads what belongs to the answer (RFC 9112, section 6.3).
func (in *answerReader) readBody(r *response) error {
	length, hasLength := r.lookUp("Content-Length")
	coding, hasCoding := r.lookUp("Transfer-Encoding")
	isPlainChunked := strings.EqualFold(coding, "chunked") && !hasLength
	isHTTP10 := r.last // so far, only the version has set it
	if hasCoding && (!isPlainChunked || isHTTP10) {
		return malformed("its transfer coding")
	}
	if strings.Contains(strings.ToLower(r.value("Connection")), "close") {
		r.last = true
	}
	switch {
	case r.status == statusSwitching:
		return nil
	case hasCoding:
		return in.readChunks()
	case hasLength:
		return in.readBytes(length, 10)
	}
	r.last = true
	if r.status != statusOK { // it may have no body, and no agent's refusal lacks a length
		return nil
	}
	err := in.copyBytes(in.left + 1)
	if err == nil {
		return errTooLarge
	}
	if err == io.EOF {
		return nil
	}
	return err
}

// readChunks reads a chunked body. It skips extensions and the trailer, which a proxy may add.
func (in *answerReader) readChunks() error {
	for {
		line, err := in.readLine()
		if err != nil {
			return err
		}
		size, _, _ := strings.Cut(string(line), ";")
		before := in.body.Len()
		if err := in.readBytes(size, 16); err != nil {
			return err
		}
		isLastChunk := in.body.Len() == before
		if isLastChunk {
			return in.skipTrailer()
		}
		rest, err := in.readLine() // only a line break may follow the data
		if err != nil {
			return err
		}
		if len(rest) > 0 {
			return malformed("a chunk")
		}
	}
}

// skipTrailer reads up to and including the empty line that ends a chunked body.
func (in *answerReader) skipTrailer() error {
	for {
		line, err := in.readLine()
		if err != nil || len(line) == 0 {
			return err
		}
	}
}

// readBytes adds as many bytes to the body as a number says. It allocates as they arrive, because the number is
// untrusted.
func (in *answerReader) readBytes(number string, base int) error {
	n, err := strconv.ParseUint(number, base, 63)
	if err != nil {
		return malformed("its length")
	}
	if n > uint64(in.left) {
		return errTooLarge
	}
	return in.copyBytes(int(n))
}

// copyBytes adds n bytes to the body.
func (in *answerReader) copyBytes(n int) error {
	for left := n; left > 0; {
		part, err := in.br.Peek(min(left, in.br.Size()))
		in.makeRoom(len(part))
		in.left -= len(part)
		in.body.Write(part) // io.CopyN would allocate several times the size of a ping's answer
		in.br.Discard(len(part))
		if err != nil {
			return err
		}
		left -= len(part)
	}
	return nil
}

// longBody is the size in bytes from which a body grows in large steps.
const longBody = 128 << 10

// makeRoom grows a long body eightfold, up to its limit, if n more bytes don't fit. Memory that is never written costs
// nothing, whereas doubling would write three times the size of the answer.
func (in *answerReader) makeRoom(n int) {
	if length := in.body.Len(); length >= longBody && in.body.Available() < n {
		room := make([]byte, 0, length+max(n, min(7*length, in.left)))
		in.body = *bytes.NewBuffer(append(room, in.body.Bytes()...))
	}
}
