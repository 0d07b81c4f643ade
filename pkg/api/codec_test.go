package api

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/test/support/testaid"
)

// testBound is the size limit for the answers in these tests.
const testBound = 1 << 20

const ok200 = "HTTP/1.1 200 OK\r\n"

var wellFormed = map[string]struct {
	raw    string
	status int
	body   string
	last   bool
	rest   string // what is left for the next answer
}{
	"a length":              {ok200 + "Content-Length: 2\r\n\r\nhimore", 200, "hi", false, "more"},
	"another case":          {ok200 + "content-LENGTH:2\r\n\r\nhi", 200, "hi", false, ""},
	"spaces around a value": {ok200 + "Content-Length: \t 2 \r\n\r\nhi", 200, "hi", false, ""},
	"length 0":              {ok200 + "Content-Length: 0\r\n\r\nx", 200, "", false, "x"},
	"no reason":             {"HTTP/1.1 200\r\nContent-Length: 0\r\n\r\n", 200, "", false, ""},
	"an empty reason":       {"HTTP/1.1 200 \r\nContent-Length: 0\r\n\r\n", 200, "", false, ""},
	"chunks": {raw: ok200 + "Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n00A\r\n0123456789\r\n0\r\n\r\nx",
		status: 200, body: "hi0123456789", rest: "x"},
	"no length":               {ok200 + "\r\nhi", 200, "hi", true, ""},
	"it will close":           {ok200 + "Connection: close\r\nContent-Length: 2\r\n\r\nhi", 200, "hi", true, ""},
	"it will close, in words": {ok200 + "Connection: x , Close\r\nContent-Length: 2\r\n\r\nhi", 200, "hi", true, ""},
	"HTTP/1.0":                {"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nhi", 200, "hi", true, ""},
	"100":                     {"HTTP/1.1 100 Continue\r\n\r\n" + ok200 + "\r\nhi", 200, "hi", true, ""},
	"an extension and a trailer": {raw: ok200 + "Transfer-Encoding: chunked\r\n\r\n2;a=b\r\nhi\r\n0\r\nX: y\r\n\r\nx",
		status: 200, body: "hi", rest: "x"},
	"101":               {"HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\nraft", 101, "", false, "raft"},
	"101 with a length": {"HTTP/1.1 101 Switching Protocols\r\nContent-Length: 4\r\n\r\nraft", 101, "", false, "raft"},
	"204":               {"HTTP/1.1 204 No Content\r\n\r\nx", 204, "", true, "x"},
	"the longest line": {raw: ok200 + "X: " + strings.Repeat("y", MaxLine-5) + "\r\nContent-Length: 2\r\n\r\nhi",
		status: 200, body: "hi"},
}

func readResponse(br *bufio.Reader, most, want int) (*response, error) {
	return (&answerReader{br: br}).read(most, want)
}

func TestReadResponse(t *testing.T) {
	for name, test := range wellFormed {
		t.Run(name, func(t *testing.T) {
			for _, wrap := range []func(io.Reader) io.Reader{func(r io.Reader) io.Reader { return r }, iotest.OneByteReader,
				iotest.DataErrReader} {
				br := bufio.NewReaderSize(wrap(strings.NewReader(test.raw)), 16)
				r, err := readResponse(br, testBound, statusOK)
				testaid.NoError(t, err)
				rest, _ := io.ReadAll(br)
				if r.status != test.status || string(r.body) != test.body || r.last != test.last || string(rest) != test.rest {
					t.Errorf("%d %q, last %v, then %q", r.status, r.body, r.last, rest)
				}
			}
		})
	}
}

func TestReadResponse_malformed(t *testing.T) {
	const (
		first  = "something answers there that is not an awa-agent (HTTP: its first line)"
		line   = "something answers there that is not an awa-agent (HTTP: a line of its head)"
		header = "something answers there that is not an awa-agent (HTTP: a header)"
		long   = "something answers there that is not an awa-agent (HTTP: its head is too long)"
		length = "something answers there that is not an awa-agent (HTTP: its length)"
		coding = "something answers there that is not an awa-agent (HTTP: its transfer coding)"
		chunk  = "something answers there that is not an awa-agent (HTTP: a chunk)"
		closed = "the connection was closed without an answer"
		half   = "the connection was closed in the middle of the answer"
		large  = "something answers there that is not an awa-agent (its answer is larger than 1024 KiB)"
	)
	const chunks = ok200 + "Transfer-Encoding: chunked\r\n\r\n"
	for name, test := range map[string]struct{ raw, text string }{
		"nothing":                  {"", closed},
		"half a first line":        {"HTTP/1.1 2", closed},
		"half a head":              {ok200 + "Content-Le", closed},
		"half a body":              {ok200 + "Content-Length: 9\r\n\r\n{", half},
		"no body":                  {ok200 + "Content-Length: 9\r\n\r\n", half},
		"half a chunk":             {chunks + "5\r\nab", half},
		"no chunk":                 {chunks, half},
		"no last chunk":            {chunks + "2\r\nab\r\n", half},
		"SSH":                      {"SSH-2.0-OpenSSH_9.2\r\n", first},
		"HTTP/2":                   {"HTTP/2.0 200 OK\r\n\r\n", first},
		"HTTP/1.10":                {"HTTP/1.10 200 OK\r\n\r\n", first},
		"http":                     {"http/1.1 200 OK\r\n\r\n", first},
		"no status":                {"HTTP/1.1\r\n\r\n", first},
		"a status of two digits":   {"HTTP/1.1 20 OK\r\n\r\n", first},
		"a status of four digits":  {"HTTP/1.1 2000 OK\r\n\r\n", first},
		"a status below 100":       {"HTTP/1.1 099 OK\r\n\r\n", first},
		"a status with a sign":     {"HTTP/1.1 +20 OK\r\n\r\n", first},
		"two spaces":               {"HTTP/1.1  200 OK\r\n\r\n", first},
		"an empty line":            {"\r\n" + ok200 + "\r\n", first},
		"a bare line feed":         {"HTTP/1.1 200 OK\nContent-Length: 0\r\n\r\n", line},
		"a bare carriage return":   {ok200 + "X: a\rContent-Length: 2\r\n\r\nhi", line},
		"a NUL byte":               {ok200 + "X: a\x00b\r\n\r\n", line},
		"no colon":                 {ok200 + "X\r\n\r\n", header},
		"no name":                  {ok200 + ": x\r\n\r\n", header},
		"a space before the colon": {ok200 + "Content-Length : 2\r\n\r\nhi", header},
		"a folded line":            {ok200 + "X: y\r\n Content-Length: 2\r\n\r\nhi", header},
		"a name that is not ASCII": {ok200 + "Ä: y\r\n\r\n", header},
		"a long line":              {ok200 + "X: " + strings.Repeat("y", MaxLine-4) + "\r\n\r\n", long},
		"a line without end":       {ok200 + strings.Repeat("y", 1<<20), long},
		"a long head":              {ok200 + strings.Repeat("X: y\r\n", MaxHead/6) + "\r\n", long},
		"a length in words":        {ok200 + "Content-Length: many\r\n\r\n", length},
		"an empty length":          {ok200 + "Content-Length:\r\n\r\n", length},
		"a length below 0":         {ok200 + "Content-Length: -1\r\n\r\n", length},
		"a length with a sign":     {ok200 + "Content-Length: +2\r\n\r\nhi", length},
		"a length in hex":          {ok200 + "Content-Length: 0x2\r\n\r\nhi", length},
		"an absurd length":         {ok200 + "Content-Length: 99999999999999999999\r\n\r\n", length},
		"two lengths":              {ok200 + "Content-Length: 2\r\nX: y\r\nContent-Length: 3\r\n\r\nhi!", length},
		"two lengths in one":       {ok200 + "Content-Length: 2, 2\r\n\r\nhi", length},
		"a length and chunks":      {ok200 + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", coding},
		"chunks and a length":      {ok200 + "Transfer-Encoding: chunked\r\nContent-Length: 2\r\n\r\n0\r\n\r\n", coding},
		"gzip":                     {ok200 + "Transfer-Encoding: gzip\r\n\r\n", coding},
		"gzip and chunks":          {ok200 + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n", coding},
		"chunks twice": {ok200 + "Transfer-Encoding: chunked\r\n" +
			"Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", coding},
		"chunks in HTTP/1.0":         {"HTTP/1.0 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", coding},
		"an empty coding":            {ok200 + "Transfer-Encoding:\r\n\r\n", coding},
		"a chunk size in words":      {chunks + "xyz\r\n", length},
		"a chunk with a space":       {chunks + "2 ;a=b\r\nhi\r\n0\r\n\r\n", length},
		"a chunk without size":       {chunks + "\r\n", length},
		"a chunk's size has a sign":  {chunks + "+2\r\nhi\r\n0\r\n\r\n", length},
		"a chunk's size is 0x2":      {chunks + "0x2\r\nhi\r\n0\r\n\r\n", length},
		"a chunk's size is absurd":   {chunks + "fffffffffffffffff\r\n", length},
		"an overlong chunk":          {chunks + "2\r\nhi!\r\n0\r\n\r\n", chunk},
		"a length beyond the bound":  {ok200 + "Content-Length: 1048577\r\n\r\n{", large},
		"a chunk beyond the bound":   {chunks + "100001\r\n{", large},
		"chunks beyond the bound":    {chunks + "1\r\n{\r\n100000\r\n{", large},
		"a chunk beyond an int":      {chunks + "7fffffffffffffff\r\n{", large},
		"a length just in the bound": {ok200 + "Content-Length: 1048000\r\n\r\n{", half},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := readResponse(bufio.NewReader(strings.NewReader(test.raw)), testBound, statusOK)
			if err == nil || err.Error() != test.text {
				t.Errorf("%v, %+v\nwant %s", err, r, test.text)
			}
		})
	}
}

// TestClient_requests pins the exact bytes of requests.
func TestClient_requests(t *testing.T) {
	history, err := awa.ParseHistory("1-abc71fa72cf3fd26")
	testaid.NoError(t, err)
	agent := func() awa.Caller { return awa.Caller{UID: "u", Cluster: "c", History: history, State: 7} }
	agentUA := "User-Agent: are-we-alive/" + awa.Version + "\r\n"
	for name, test := range map[string]struct {
		caller func() awa.Caller
		req    request
		raw    string
	}{
		"of a monitoring client": {nil, request{path: wire.PathStatus1, query: "cached=1"},
			"GET /v1/status?cached=1 HTTP/1.1\r\nHost: h:1\r\n" + agentUA + "\r\n"},
		"of an agent": {caller: agent, req: request{path: wire.PathPing},
			raw: "GET /ping HTTP/1.1\r\nHost: h:1\r\n" + agentUA + "Awa-Uid: u\r\nAwa-State: 7\r\nAwa-Cluster: " +
				"c\r\nAwa-History: 1-abc71fa72cf3fd26\r\n\r\n"},
		"of one that has not joined": {func() awa.Caller { return awa.Caller{UID: "u"} }, request{path: wire.PathPing},
			"GET /ping HTTP/1.1\r\nHost: h:1\r\n" + agentUA + "Awa-Uid: u\r\nAwa-State: 0\r\n\r\n"},
		"an edit": {req: request{method: methodPost, path: wire.PathChanges, body: "<ü>", key: "k", hops: 2},
			raw: "POST /v1/changes HTTP/1.1\r\nHost: h:1\r\n" + agentUA + "Awa-Hops: 2\r\nIdempotency-Key: " +
				"k\r\nContent-Type: application/json\r\nContent-Length: 6\r\n\r\n\"<ü>\""},
		"a Raft stream": {req: request{method: methodPost, path: wire.PathRaft, raftTo: "u"},
			raw: "POST /v1/raft HTTP/1.1\r\nHost: h:1\r\n" + agentUA + "Awa-To: u\r\nConnection: Upgrade\r\nUpgrade: " +
				"awa-raft/1\r\nContent-Length: 0\r\n\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			sent, err := NewClient(ClientConfig{Caller: test.caller}).encode(nil, "h:1", test.req)
			if err != nil || string(sent) != test.raw {
				t.Errorf("%q, %v\nwant\n%q", sent, err, test.raw)
			}
		})
	}
	t.Run("nothing can be smuggled into a header", func(t *testing.T) {
		_, err := NewClient(ClientConfig{}).encode(nil, "h:1", request{path: wire.PathChanges, key: "k\r\nX: y"})
		if !errors.Is(err, awa.ErrBadInput) {
			t.Error(err)
		}
	})
}

// FuzzReadResponse compares our parser with net/http. Any answer that we accept, net/http must parse the same way.
func FuzzReadResponse(f *testing.F) {
	for _, test := range wellFormed {
		f.Add([]byte(test.raw))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		br := bufio.NewReader(bytes.NewReader(raw))
		r, err := readResponse(br, testBound, statusOK)
		if err != nil {
			if text := err.Error(); strings.ContainsAny(text, "\r\n\x00") || len(text) > 200 {
				t.Errorf("the sentence is not fit for one line: %q", text)
			}
			return
		}
		if r.status != statusOK {
			return // the body of a refusal may be left unread
		}
		rest, _ := io.ReadAll(br)
		theirs := bufio.NewReader(bytes.NewReader(raw))
		want, err := http.ReadResponse(theirs, nil)
		for err == nil && want.StatusCode < statusOK {
			want, err = http.ReadResponse(theirs, nil)
		}
		if err != nil {
			t.Fatalf("%q is read, though it is %v", raw, err)
		}
		body, err := io.ReadAll(want.Body)
		if err != nil {
			t.Fatalf("the body of %q is read, though it is %v", raw, err)
		}
		left, _ := io.ReadAll(theirs)
		missedClose := want.Close && !r.last
		otherRest := !r.last && !bytes.Equal(rest, left)
		if r.status != want.StatusCode || !bytes.Equal(r.body, body) || missedClose || otherRest {
			t.Errorf("%q is read as %d %q, last %v, then %q;\nnot %d %q, last %v, then %q", raw, r.status, r.body, r.last,
				rest, want.StatusCode, body, want.Close, left)
		}
	})
}
