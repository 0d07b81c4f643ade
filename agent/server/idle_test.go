package server

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"are-we-alive/pkg/awa"
)

func TestGuard_onlyMembersIdleLong(t *testing.T) {
	limits := map[awa.Role]time.Duration{
		stranger: idleTimeout, awa.RoleCheck: idleTimeout, awa.RoleMember: memberIdleTimeout,
	}
	for role, want := range limits {
		synctest.Test(t, func(t *testing.T) {
			conn, _ := net.Pipe()
			c := (&guard{limits: limitsFor(maxConns)}).admit(conn)
			c.countAs(role)
			began := time.Now()
			c.SetReadDeadline(began.Add(memberIdleTimeout))
			c.Read(make([]byte, 1))
			if waited := time.Since(began); waited != want {
				t.Errorf("%s: waited %v, want %v", role, waited, want)
			}
		})
	}
}
