package doctor

import (
	"cmp"
	"encoding/json"
	"net"
	"os"
	"os/user"

	"are-we-alive/agent/admin/channels"
	"are-we-alive/agent/config"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// OpenSecrets returns a command that protects the configuration file if it is world-readable and contains notify or
// heartbeat URLs. Otherwise it returns "".
func OpenSecrets(path string, c daemon.Config) string {
	hasURLs := len(c.Notify) > 0 || !c.Heartbeat.IsZero()
	if !hasURLs || !allCanRead(path) {
		return ""
	}
	file := awa.ShellWord(path)
	if conf.IsHere(path) {
		return "chmod 600 " + file
	}
	fix := "chmod 640 " + file
	if _, err := user.LookupGroup(config.ServiceUser); err == nil {
		fix = "chgrp " + config.ServiceUser + " " + file + " && " + fix
	}
	if publish := publishAddr(awa.CheckConfigFile, localAddr(c)); publish != "" && path == awa.ConfigFile {
		fix = publish + " && " + fix
	}
	return fix
}

// hiddenAddr warns if other users can't find the agent, because only its protected configuration has its address,
// or because the address has changed since it was published.
func hiddenAddr(path string, c daemon.Config) []Finding {
	addr := localAddr(c)
	isDefault := addr == awa.Addr(awa.DefaultAgent, awa.DefaultPort)
	if published := publishedAddr(awa.CheckConfigFile); path == awa.ConfigFile && published != "" && published != addr {
		return Warning(awa.CheckConfigFile+" names "+published+", but the agent has "+addr,
			"Correct agents in that file", "vi "+awa.CheckConfigFile)
	}
	publish := publishAddr(awa.CheckConfigFile, addr)
	if path != awa.ConfigFile || allCanRead(path) || isDefault || publish == "" {
		return nil
	}
	return Warning("Other users can't read the agent's address in "+path+", so their check_awa needs -H",
		"Write the address where they can read it", publish)
}

// publishedAddr returns the host:port in the check.json at path if it is the only one and on loopback, as check add writes
// it for a usual agent. Otherwise it returns "".
func publishedAddr(path string) string {
	fields, _ := conf.Read(path, "") // empty on error
	var agents []string
	if json.Unmarshal(fields["agents"], &agents) != nil || len(agents) != 1 {
		return ""
	}
	host, port, err := awa.ParseAddr(agents[0], awa.DefaultPort)
	if err != nil || host != awa.DefaultAgent {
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

// publishAddr returns a command that adds channels.UnpublishedAgents to the check.json at path, or "".
func publishAddr(path, addr string) string {
	value := channels.UnpublishedAgents(path, addr)
	if value == "" {
		return ""
	}
	agents := `"agents": ` + value
	file := awa.ShellWord(path)
	if fields, _ := conf.Read(path, ""); len(fields) > 0 {
		return "sed -i --follow-symlinks " + awa.ShellWord("0,/{/s||{"+agents+", |") + " " + file
	}
	return "echo " + awa.ShellWord("{"+agents+"}") + " >" + file + " && chmod 644 " + file
}
