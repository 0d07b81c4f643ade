package replica

import (
	"fmt"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/backup"
	"are-we-alive/pkg/command"
)

// noteSaved makes the newest file of setAside a condition, until somebody removes it. It reads each file once.
func (r *Replica) noteSaved() {
	file := savedFile{path: backup.NewestSaved(r.cfg.Dir), agent: r.ownName()}
	switch {
	case file.path == "":
		r.set(&r.saved, awa.Condition{})
	case file != r.noted:
		r.set(&r.saved, savedChanges(file.agent, backup.Describe(file.path, r.list.Nodes()), file.path))
	}
	r.noted = file
}

// savedFile is a file of setAside, and the name that this agent had when it read the file.
type savedFile struct{ path, agent string }

// savedChanges is the condition of an agent that has saved the changes that what describes to a file.
func savedChanges(name, what, path string) awa.Condition {
	file := command.Quote(path)
	return awa.NewCondition(awa.SetAside, name, name+" saved "+what,
		fmt.Sprintf("run `sudo awa-agent changes --file %s` to see how to repeat them. Then run `sudo rm %[1]s`", file))
}
