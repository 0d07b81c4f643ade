package server

import (
	"are-we-alive/pkg/awa"
)

// Routes are the calls and their roles, for the tests outside of this package.
func Routes() map[string]awa.Role {
	all := map[string]awa.Role{}
	for _, r := range routes() {
		all[r.method+" "+r.path] = r.role
	}
	return all
}
