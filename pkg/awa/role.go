package awa

// Role is the permission level of an authenticated caller.
type Role string

// The roles.
const (
	// RoleMember may do everything. It is for agents and for editing the list.
	RoleMember Role = "member"
	// RoleCheck may only read. It is for monitoring.
	RoleCheck Role = "check"
)

// String returns the role as it appears in a key file.
func (r Role) String() string { return string(r) }

// May reports whether r has the permissions of need.
func (r Role) May(need Role) bool {
	switch need {
	case RoleMember:
		return r == RoleMember
	case RoleCheck:
		return r == RoleMember || r == RoleCheck
	}
	return false
}
