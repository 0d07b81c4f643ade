package checks

import (
	"encoding/json"
	"os"
	"path/filepath"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// savedFile has the confirmed results in the data directory, as a JSON array of awa.CheckResult. It is written when a
// state changes. Without it, or if a crash has torn it, all checks count as new.
const savedFile = "checks.json"

// load returns the results that the agent's previous process has saved, by name.
func load(dir string) map[string]awa.CheckResult {
	var all []awa.CheckResult
	data, err := os.ReadFile(filepath.Join(dir, savedFile))
	if err != nil || json.Unmarshal(data, &all) != nil {
		return nil
	}
	byName := map[string]awa.CheckResult{}
	for _, c := range all {
		if c.State == awa.CheckOK || severity(c.State) >= 0 {
			text := words.Shorten(awa.CleanText(c.Text), awa.MaxCheckText)
			byName[c.Name] = awa.CheckResult{Name: c.Name, State: c.State, Text: text}
		}
	}
	return byName
}

// save writes the confirmed results. For a check that is pending, that is the result from before the start.
func (r *Runner) save() {
	r.saving.Lock()
	defer r.saving.Unlock()
	var all []awa.CheckResult
	r.mu.Lock()
	for _, c := range r.all {
		if c.result.State == awa.CheckPending {
			all = append(all, c.before)
		} else {
			all = append(all, c.result)
		}
	}
	r.mu.Unlock()
	data, err := json.Marshal(all)
	if err == nil {
		err = os.WriteFile(filepath.Join(r.dir, savedFile), data, 0o600)
	}
	if err != nil {
		r.log.Warn("can't save the states of the local checks", "error", err)
	}
}
