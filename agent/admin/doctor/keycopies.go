package doctor

import (
	"context"
	"os/user"
	"path/filepath"
	"regexp"

	"are-we-alive/agent/admin/keycopy"
	"are-we-alive/agent/daemon"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
	"are-we-alive/pkg/words"
)

// keyCopies checks that this server's copies of the check key match the cluster key.
func keyCopies(_ context.Context, e *exam) []Finding {
	if e.ConfigFile != awa.ConfigFile { // the copies are for the server's own agent
		return nil
	}
	keys, err := trust.ReadFile(e.KeyFile, true)
	if err != nil || isFault(e.keyFault()) {
		return nil
	}
	return staleCopies(filepath.Dir(awa.CheckKeyFile), keys, daemon.LastKeyIDs(e.DataDir))
}

// defaultCopy matches the names of the files that check_awa finds by itself. Its group is the uid of a user's own copy.
var defaultCopy = regexp.MustCompile(`^check(?:-(\d+))?\.key$`)

// staleCopies names each copy in dir that differs from keys. It only warns, because a copy may be unused. A file with
// an unknown key and a name of the administrator's choice is taken to be for another cluster.
func staleCopies(dir string, keys []trust.Key, formerIDs []string) (found []Finding) {
	for _, file := range keycopy.Find(dir) {
		name := defaultCopy.FindStringSubmatch(filepath.Base(file.Path))
		switch {
		case file.IsCurrent(keys):
		case file.BelongsTo(keys, formerIDs):
			found = append(found, Warning("The check key "+file.Path+" is stale: it has missed a change of the key",
				"Refresh it", "awa-agent key refresh")...)
		case name != nil:
			text := "The check key " + file.Path + " is stale: it has key " + file.Keys[0].ID() +
				", and the cluster has " + keys[0].ID()
			found = append(found, Warning(text, "Unless it is for another cluster, write it again",
				rewriteCommand(file.Path, name[1]))...)
		}
	}
	return found
}

// rewriteCommand returns the command that puts the current keys into a copy. uid is "" unless it is a user's own copy.
func rewriteCommand(path, uid string) string {
	if uid == "" {
		return "awa-agent key new-check >" + words.ShellWord(path) // keeps the owner and the mode
	}
	account, err := user.LookupId(uid)
	if err != nil { // the user was deleted
		return "rm " + words.ShellWord(path)
	}
	return "awa-agent key new-check --for " + words.ShellWord(account.Username)
}
