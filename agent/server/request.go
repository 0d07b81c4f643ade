package server

import (
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/goccy/go-json"
	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/wire"
	"are-we-alive/pkg/words"
)

// request is a call that was let in. The methods that parse it set err, so check that before using their results.
type request struct {
	*fasthttp.RequestCtx
	role awa.Role
	from awa.Caller // zero unless an agent calls
	self awa.Self   // this agent, if the call needs ourList
	err  error      // what is wrong with it
}

func badInput(format string, args ...any) error { return awa.Faultf(awa.ErrBadInput, format, args...) }

func (r *request) header(name string) string { return string(r.Request.Header.Peek(name)) }

func (r *request) arg(name string) string { return string(r.QueryArgs().Peek(name)) }

// number returns a parameter from least to most, or 0 if it is missing. what is its meaning, for the error.
func (r *request) number(name, what string, least, most int64) int64 {
	s := r.arg(name)
	n, err := strconv.ParseInt(s, 10, 64)
	valid := err == nil && s[0] != '+' && least <= n && n <= most
	if r.QueryArgs().Has(name) && !valid {
		r.err = badInput("%s=%s is not %s: use a whole number from %d to %d", name, words.Clip(s), what, least, most)
	}
	return n
}

// state returns a parameter that is a state. -1, 0 and a missing parameter all mean before the first change.
func (r *request) state(name string) uint64 {
	return uint64(max(0, r.number(name, "a change number", -1, math.MaxInt64)))
}

// limit returns the most elements that the caller wants, or 0 for all.
func (r *request) limit() int { return int(r.number("limit", "a limit", 1, math.MaxInt32)) }

// nodes returns the names of the nodes that the request is about.
func (r *request) nodes() (names []string) {
	for _, name := range r.QueryArgs().PeekMulti("node") {
		if err := awa.CheckName(string(name)); err != nil {
			r.err = badInput("node: %v", err)
		}
		names = append(names, string(name))
	}
	return names
}

// readBody decodes the JSON body. The error message shows example.
func (r *request) readBody(to any, example string) error {
	if body := r.PostBody(); !utf8.Valid(body) || json.Unmarshal(body, to) != nil {
		return badInput("the body is not the expected JSON: send one such as %s", example)
	}
	return nil
}

// The media types of answers.
const (
	jsonType  = "application/json"
	plainText = "text/plain; charset=utf-8"
)

// answer sends v as JSON.
func answer(ctx *fasthttp.RequestCtx, v any) error {
	b, err := wire.Encode(v)
	ctx.SetContentType(jsonType)
	ctx.Response.SetBodyRaw(b)
	return err
}
