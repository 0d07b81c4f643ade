package trust

import "are-we-alive/pkg/awa"

// Role is what a caller may do.
//
// Deprecated: use awa.Role.
type Role = awa.Role

// The roles.
//
// Deprecated: use awa.RoleMember and awa.RoleCheck.
const (
	Member = awa.RoleMember
	Check  = awa.RoleCheck
)

// Codes of a Failure.
//
// Deprecated: use the same names in package awa.
const (
	ErrNoAgent    = awa.ErrNoAgent
	ErrOtherAgent = awa.ErrOtherAgent
	ErrPlainHTTP  = awa.ErrPlainHTTP
)
