package config

import (
	"encoding/json"
	"os"

	"are-we-alive/agent/host"
)

// LeaseKey is the key in ByJoinFile for the host.Lease of a my_host that join has chosen.
const LeaseKey = "my_host_lease"

// ByJoinFile returns the file beside a configuration in which join notes the values that it has written, as a JSON object.
func ByJoinFile(config string) string { return config + ".by-join" }

// LeaseOf returns the lease of a configuration's my_host, or nil if join hasn't chosen that value.
func LeaseOf(config, myHost string) *host.Lease {
	var noted map[string]json.RawMessage
	var lease host.Lease
	text, _ := os.ReadFile(ByJoinFile(config)) // without a usable file, the value is an administrator's
	if json.Unmarshal(text, &noted) != nil || json.Unmarshal(noted[LeaseKey], &lease) != nil || lease.First() != myHost {
		return nil
	}
	return &lease
}
