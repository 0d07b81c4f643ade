package awa

import "time"

// The defaults that command lines, configuration and packages share.
const (
	// DefaultPort is the default agent port: ALIVE on a telephone keypad.
	DefaultPort Port = 25483
	// DefaultWebPort is the default port for browsers and Prometheus.
	DefaultWebPort Port = 25484
	// DefaultWatch is the time from one background sweep to the next.
	DefaultWatch = 5 * time.Second
	// DefaultPingTimeout is how long one ping may take.
	DefaultPingTimeout = time.Second
	// DefaultTCPInterval is the least time between two probes of an open port by one agent.
	DefaultTCPInterval = 30 * time.Second
	// DefaultMaxSkew is the largest clock difference between two agents that is not a problem.
	DefaultMaxSkew = 5 * time.Second
	// DefaultAgent is the agent that clients ask by default.
	DefaultAgent = "127.0.0.1"
)

// Default file locations, shared by the OS packages and the programs.
const (
	DataDir = "/var/lib/are-we-alive"

	configDir      = "/etc/are-we-alive/"
	ConfigFile     = configDir + ConfigName
	ConfigName     = "cluster_info.json"
	ClusterKeyFile = configDir + "cluster.key"
	CheckKeyFile   = configDir + "check.key"
	// CheckConfigFile configures which agents a client asks and which key it uses.
	CheckConfigFile = configDir + "check.json"
)
