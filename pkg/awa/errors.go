package awa

import (
	"context"
	"errors"
	"fmt"
)

// Code identifies a kind of error. The constants below are sentinels for errors.Is, and appear in the "code" field
// of an error on the wire.
type Code string

// The errors that cross package boundaries.
const (
	// ErrBadInput: a parameter, a body or a name is invalid.
	ErrBadInput Code = "bad_input"
	// ErrNameTaken: another node has this name, ignoring case.
	ErrNameTaken Code = "name_taken"
	// ErrUIDTaken: another node has this uid.
	ErrUIDTaken Code = "uid_taken"
	// ErrUnknownNode: the list has no such node.
	ErrUnknownNode Code = "unknown_node"
	// ErrConflict: the node was changed since the caller read it, or it is the only voter and no other agent can
	// take over yet.
	ErrConflict Code = "conflict"
	// ErrKeyReused: the idempotency key was used for another edit before.
	ErrKeyReused Code = "key_reused"
	// ErrGap: a change can't be applied because one before it is missing.
	ErrGap Code = "gap"
	// ErrNoMajority: too few voters can be reached to decide an edit.
	ErrNoMajority Code = "no_majority"
	// ErrUnknownOutcome: the edit may or may not have been made; it is safe
	// to repeat it with the same idempotency key.
	ErrUnknownOutcome Code = "unknown_outcome"
	// ErrNotJoined: the agent has no list yet.
	ErrNotJoined Code = "not_joined"
	// ErrOtherCluster: the two sides belong to separately bootstrapped clusters.
	ErrOtherCluster Code = "other_cluster"
	// ErrOtherHistory: the two lists belong to different histories.
	ErrOtherHistory Code = "other_history"
	// ErrDiverged: the two sides' lists contradict each other.
	ErrDiverged Code = "diverged"
	// ErrOtherAgent: the agent at an address is not the expected agent.
	ErrOtherAgent Code = "other_agent"
	// ErrNoAgent: the service at an address is not an agent.
	ErrNoAgent Code = "no_agent"
	// ErrNotReachable: nothing answered at an address.
	ErrNotReachable Code = "not_reachable"
	// ErrInUse: another process has locked the data directory.
	ErrInUse Code = "in_use"
	// ErrDamaged: a file is corrupt.
	ErrDamaged Code = "damaged"
	// ErrFormat: a file's format version is not known to this program.
	ErrFormat Code = "unknown_format"
	// ErrPlainHTTP: only one of the two sides uses TLS.
	ErrPlainHTTP Code = "plain_http"
	// ErrOtherKey: one side's key is not among the other side's keys.
	ErrOtherKey Code = "other_key"
	// ErrExpired: by this side's clock a certificate has expired or is not yet valid.
	ErrExpired Code = "expired"
	// ErrNoTLS: the peer sent neither TLS nor HTTP, or its TLS version is too old.
	ErrNoTLS Code = "no_tls"
	// ErrForbidden: the caller's key does not permit the call, or is no longer accepted.
	ErrForbidden Code = "forbidden"
	// ErrNoNodes: the list has no node.
	ErrNoNodes Code = "no_nodes"
	// ErrStarting: the agent has not finished its first sweep.
	ErrStarting Code = "starting"
	// ErrOldList: the agent's list lacks a change that the agent has acknowledged.
	ErrOldList Code = "old_list"
	// ErrStopping: the agent is shutting down.
	ErrStopping Code = "stopping"
	// ErrServiceBusy: a notification service has asked for a pause.
	ErrServiceBusy Code = "service_busy"
	// ErrShortage: this process is out of file descriptors, local ports or memory. The error implies nothing about
	// the node that it tried to reach.
	ErrShortage Code = "shortage"
)

// Error implements error.
func (c Code) Error() string { return string(c) }

// Fault is an error with a readable message and a Code for programs. errors.Is(fault, fault.Code) is true.
type Fault struct {
	Code Code
	Text string // one sentence: what happened, to what, and what to do next
}

// Faultf returns a *Fault whose text is formatted with fmt.Sprintf.
func Faultf(code Code, format string, args ...any) error {
	return &Fault{Code: code, Text: fmt.Sprintf(format, args...)}
}

// NotJoined returns the ErrNotJoined Fault for an agent that has no list yet. "" means this agent.
func NotJoined(agent string) error {
	who := "this agent"
	if agent != "" {
		who = "agent " + agent
	}
	return Faultf(ErrNotJoined, "%s has no node list yet: ask another agent, or wait until it has joined", who)
}

// Error returns f.Text.
func (f *Fault) Error() string { return f.Text }

// Unwrap returns the code, so that errors.Is finds it.
func (f *Fault) Unwrap() error { return f.Code }

// IsTimeout reports whether err is a context or connection timeout.
func IsTimeout(err error) bool {
	if errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	var netErr interface{ Timeout() bool }
	return errors.As(err, &netErr) && netErr.Timeout()
}

// Overtime is the timeout of a ping whose new connection is making progress, so that an answer can still arrive.
type Overtime interface {
	error
	// Await returns the late result of the ping, or a timeout if ctx ends first.
	Await(ctx context.Context) (Self, error)
}
