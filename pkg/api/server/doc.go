// Package server answers the agent's HTTP interface; pkg/api is its client. This package is for the agent only.
//
// It reads and refuses requests, and gets the answers from the Agent interface. It alone uses fasthttp.
//
// # Limits
//
// A stranger has shown no accepted key; check and member are the roles of keys. Without a key, every client is a member.
// Members are trusted. For all others, these are limited:
//
//   - open connections, separately for each role (guard.go)
//   - the time for a handshake and a request, and the size of a request (server.go)
//   - memory and processor time for long answers, also if the client doesn't read (stream.go, retained.go)
//   - processor time for the pages of the second port, which has only strangers (web.go)
//
// A stranger gets the same refusal for every call. The role is checked at each request, because keys can be removed.
// Requests that a web page makes a browser send are refused (browser.go).
//
// Long answers are sent in pages, so a client that doesn't read costs one page. Changes are read in one transaction for
// each page, so it can't delay an edit either. An answer that can't be finished ends with its connection, so that no
// client takes it for complete.
//
// # Callers
//
// A member's headers identify it (awa.Caller). Its list must have the same cluster and history, or the call is refused.
// These headers are ignored if the client has a check key.
package server
