package doctor

import (
	"cmp"
	"encoding/json"
	"net"
	"os"
	"os/user"

	"are-we-alive/agent/config"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/words"
)

// publishAddr is the command that writes the agent's address where all users can read it.
const publishAddr = "awa-agent key refresh"

// OpenSecrets returns a command that protects the configuration file if it is world-readable and contains notify or
// heartbeat URLs. Otherwise it returns "".
func OpenSecrets(path string, c daemon.Config) string {
	hasURLs := len(c.Notify) > 0 || !c.Heartbeat.IsZero()
	if !hasURLs || !allCanRead(path) {
		return ""
	}
	file := words.ShellWord(path)
	if conf.IsHere(path) {
		return "chmod 600 " + file
	}
	fix := "chmod 640 " + file
	if _, err := user.LookupGroup(config.ServiceUser); err == nil {
		fix = "chgrp " + config.ServiceUser + " " + file + " && " + fix
	}
	if path == awa.ConfigFile {
		fix += " && " + publishAddr
	}
	return fix
}

// hiddenAddr warns if other users can't find the agent. Either they can't read the configuration that has its address,
// or check.json has a different address.
func hiddenAddr(path string, c daemon.Config) []Finding {
	if path != awa.ConfigFile {
		return nil
	}
	addr := localAddr(c)
	client, _ := conf.Read(awa.CheckConfigFile, "") // empty on error
	if named := loopbackAgent(client["agents"]); named != "" && named != addr {
		return Warning(awa.CheckConfigFile+" names "+named+", but the agent has "+addr,
			"Correct or delete agents in that file", "vi "+awa.CheckConfigFile)
	}
	isDefault := addr == awa.Addr(awa.DefaultAgent, awa.DefaultPort)
	if allCanRead(path) || isDefault || client["agents"] != nil || conf.PublishedAddr(path) != "" {
		return nil
	}
	return Warning("Other users can't read the agent's address in "+path+", so their check_awa needs -H",
		"Write the address where they can read it", publishAddr)
}

// loopbackAgent returns the host:port in the agents of a check.json if it is the only one and on loopback, and otherwise "".
func loopbackAgent(value json.RawMessage) string {
	var agents []string
	if json.Unmarshal(value, &agents) != nil || len(agents) != 1 {
		return ""
	}
	host, port, err := awa.ParseAddr(agents[0], awa.DefaultPort)
	if err != nil || host != awa.DefaultAgent {
		return ""
	}
	return awa.Addr(host, port)
}

// publishedAddr returns the host:port that users who can't read a configuration are given for its agent, or "".
func publishedAddr(config string) string {
	host, port, err := awa.ParseAddr(conf.PublishedAddr(config), awa.DefaultPort)
	if err != nil {
		return ""
	}
	return awa.Addr(host, port)
}

func allCanRead(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().Perm()&0o004 != 0
}

// localAddr returns the host:port at which programs of this server reach the agent.
func localAddr(c daemon.Config) string {
	if c.Listen == "" && c.KeyFile == "" && !c.Insecure && net.ParseIP(c.Host).IsLoopback() {
		c.Listen = c.Host // where an agent without a key listens
	}
	return conf.ListenAddr(c.Listen, cmp.Or(c.Port, awa.DefaultPort).String())
}
