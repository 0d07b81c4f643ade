package wire

import "are-we-alive/pkg/awa"

// HostsAnswer is the answer to GET /v1/hosts.
type HostsAnswer struct {
	Hosts    []string `json:"hosts"`
	CallerIP string   `json:"caller_ip,omitempty"` // from which the request came
}

// HostBody is the body of POST /v1/hosts.
type HostBody struct {
	Host string `json:"host"`
}

// ReachBody is the body of POST /v1/reach.
type ReachBody struct {
	Addr string `json:"addr"`
}

// ReachAnswer is the answer to POST /v1/reach. It has either Instance, or Stage and Error.
type ReachAnswer struct {
	Instance string    `json:"instance,omitempty"`
	IP       string    `json:"ip,omitempty"` // at which a name was reached
	Stage    awa.Stage `json:"stage,omitempty"`
	Error    string    `json:"error,omitempty"`
}
