package doctor

import (
	"context"
	"os/user"
	"path/filepath"
	"slices"
	"sync"

	"are-we-alive/agent/admin/system"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// isMonitoringHost reports whether this server is set up only to ask the agents of other servers.
func isMonitoringHost(s Server) bool {
	return (system.Exists(awa.CheckConfigFile) || system.Exists(awa.CheckKeyFile)) && hasNoAgent(s)
}

// monitoringFindings checks that the agents answer, and that the monitoring users have the key.
func monitoringFindings(ctx context.Context) []Finding {
	client, err := conf.FindClient(nil, nil)
	if err != nil {
		return Fault(err.Error(), "Correct it")
	}
	keyFile, err := conf.FindKey(client.KeyFile, conf.CheckKeyFiles()...)
	var keys []trust.Key
	if keyFile != "" {
		keys, err = trust.ReadFile(keyFile, false)
	}
	if err != nil {
		return Fault("The check key can't be used: "+err.Error(), "")
	}
	found := slices.Concat(Fine("This is a monitoring host without an agent"), askNamedAgents(ctx, client, keys))
	if keyFile == "" {
		return found
	}
	for _, name := range []string{"nagios", "icinga", "naemon", "nrpe", "telegraf"} {
		if account, err := user.Lookup(name); err == nil {
			uid, gid := system.IDs(account)
			found = append(found, userKeyFinding(ctx, User{Name: name, UID: uid, GID: gid}, client.KeyFile, keys)...)
		}
	}
	if keyFile != awa.CheckKeyFile { // the copies are made from this file
		return found
	}
	isReported := func(stale Finding) bool {
		return slices.ContainsFunc(found, func(f Finding) bool { return slices.Equal(f.Commands, stale.Commands) })
	}
	return append(found, slices.DeleteFunc(staleCopies(filepath.Dir(keyFile), keys, nil), isReported)...)
}

// askNamedAgents asks all agents of check.json at once.
func askNamedAgents(ctx context.Context, named conf.Client, keys []trust.Key) []Finding {
	if named.Local {
		return Warning("No agent was asked, because "+awa.CheckConfigFile+" names none",
			`Name them there: {"agents": ["web1", "web2", "web3"]}`)
	}
	client, err := system.NewClient(keys, awa.RoleCheck)
	if err != nil {
		return Fault("The check key can't be used: "+err.Error(), "")
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, oneCall)
	defer cancel()
	agents, _ := conf.ParseAgents(named.Agents, awa.DefaultPort) // FindClient has checked them
	found := make([][]Finding, len(agents))
	var calls sync.WaitGroup
	for i, addr := range agents {
		calls.Go(func() {
			found[i] = Fine("The agent at " + addr + " answers")
			if _, err := client.Nodes(ctx, addr); err != nil {
				found[i] = Fault("The agent at "+addr+" can't be asked: "+err.Error(), "See what to do",
					"check_awa -H "+words.ShellWord(addr))
			}
		})
	}
	calls.Wait()
	return slices.Concat(found...)
}

// userKeyFinding checks that check_awa finds one of keys as u. It only warns, because u may never run check_awa.
func userKeyFinding(ctx context.Context, u User, named *string, keys []trust.Key) []Finding {
	if !u.canRunAs() {
		return nil
	}
	if file := awa.CheckConfigFile; system.Exists(file) && !u.may(ctx, "-r", file) {
		return Warning("The user "+u.Name+" can't read "+file, "It has no secret, so let all users read it",
			"chmod a+rX "+filepath.Dir(file)+" "+file)
	}
	files := []string{conf.UserKeyFile(u.UID), awa.CheckKeyFile}
	remedy := "If it runs check_awa, give it a copy"
	if named != nil {
		files = []string{*named}
		remedy = "If it runs check_awa, remove key_file from check.json, and give the user a copy"
	}
	if i := slices.IndexFunc(files, func(file string) bool { return u.may(ctx, "-r", file) }); i >= 0 {
		if own, err := trust.ReadFile(files[i], false); err == nil && slices.ContainsFunc(own, keys[0].Equal) {
			return Fine("The user " + u.Name + " can use " + files[i])
		}
	}
	return Warning("The user "+u.Name+" can't read the current check key", remedy, "awa-agent key new-check --for "+u.Name)
}
