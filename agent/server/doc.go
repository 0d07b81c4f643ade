// Package server answers the agent's HTTP interface; pkg/api is its client. This package is for the agent only.
//
// It reads and refuses requests, and gets the answers from the Agent interface. It alone uses fasthttp.
//
// # Limits
//
// A stranger has shown no accepted key; check and member are the roles of keys. Without a key, every client is a member.
// Members are trusted. For all others, these are limited:
//
//   - open connections, separately for each role, and the memory that their answers retain (guard.go)
//   - the time for a handshake and a request, and the size of a request (server.go)
//   - processor time for long answers, and how long their reader may pause (stream.go)
//   - the size of a query on the second port, which has only strangers (web.go); agent/web limits its processor time
//
// A stranger gets the same refusal for every call. The role is checked at each request, because keys can be removed.
// Requests that a web page makes a browser send are refused (browser.go).
//
// Answers are encoded whole, except arrays of more than a page (16 KiB). Those are encoded as the client reads them, a
// few pages at a time, so a client that doesn't read costs one page and delays nobody. An answer that can't be finished
// ends with its connection, so that no client takes it for complete.
//
// # Callers
//
// A member's headers identify it (awa.Caller). Its list must have the same cluster and history, or the call is refused.
// These headers are ignored if the client has a check key.
package server
