package crash

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"are-we-alive/agent/host"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/files"
)

const (
	// recordFile is the record in the data directory, in JSON. It is not in awa.db, because a full disk still allows
	// removing a file, and because clearing it must not wait for other writes.
	recordFile = "run.json"
	// maxFileSize limits the files that this package reads, in bytes.
	maxFileSize = 4096
)

// runState is the content of recordFile.
type runState struct {
	// File and Machine are the host.FileID and the host.MachineID for which the record was written.
	File    string `json:"file"`
	Machine string `json:"machine,omitempty"`

	Running *run         `json:"running,omitempty"` // nil after a clean stop
	Crash   *storedCrash `json:"crash,omitempty"`
}

// run is one process of the agent.
type run struct {
	Boot      string    `json:"boot"`
	Started   time.Time `json:"started"`
	Instance  string    `json:"instance"`             // as in awa.Self
	EndedFile string    `json:"ended_file,omitempty"` // as in Config
}

// storedCrash is the server's last crash.
type storedCrash struct {
	Boot      string    `json:"boot"` // the one that followed
	At        time.Time `json:"at"`   // when the server was last known to run, by its clock before the crash
	Dismissed bool      `json:"dismissed,omitempty"`
	// State is the last change of the list that was searched for a maintenance.
	State uint64 `json:"state"`

	// Age is how long the agent had been back at the moment Saved.
	Age   awa.Seconds `json:"age_s"`
	Saved moment      `json:"saved"`
}

// moment is a point in time by the clock and by the server's uptime.
type moment struct {
	Time   time.Time   `json:"time"`
	Boot   string      `json:"boot"`
	Uptime awa.Seconds `json:"uptime_s"` // 0 if unknown
}

// since returns the time that has passed from an earlier moment to m.
func (m moment) since(earlier moment) time.Duration {
	byClock := max(0, m.Time.Sub(earlier.Time))
	switch {
	case m.Boot != earlier.Boot:
		return max(byClock, time.Duration(m.Uptime))
	case m.Uptime > 0 && earlier.Uptime > 0:
		return max(0, time.Duration(m.Uptime-earlier.Uptime))
	}
	return byClock
}

// readRunState returns the record in dir. A record that is missing, damaged or copied counts as empty.
func readRunState(dir, machine string) runState {
	path := filepath.Join(dir, recordFile)
	text, err := files.Read(path, maxFileSize, nil)
	if err != nil {
		return runState{}
	}
	var r runState
	if err := json.Unmarshal(text, &r); err != nil {
		return runState{}
	}
	if r.File != host.FileID(path) || r.Machine != machine {
		return runState{}
	}
	return r
}

// write replaces the record in dir with r, durably and in a new file.
func (r runState) write(dir string) error {
	return files.Write(filepath.Join(dir, recordFile), files.OnlyWriter, func(f *os.File) error {
		r.File = host.FileID(f.Name())
		return json.NewEncoder(f).Encode(r)
	})
}

// remove durably removes a file, if it exists.
func remove(path string) error {
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return files.SyncDir(filepath.Dir(path))
}

// notedKill returns how systemd says that the process ended, or nil if it has noted no end in the process's boot. The
// note is a line with the boot id, $SERVICE_RESULT and $EXIT_STATUS. On a full disk it is empty.
func (r *run) notedKill() *awa.Kill {
	if r.EndedFile == "" {
		return nil
	}
	text, err := files.Read(r.EndedFile, maxFileSize, nil)
	if err != nil {
		return nil
	}
	boot, rest, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	if boot != "" && host.ShortBootID(boot) != r.Boot { // a start in a later boot has failed
		return nil
	}
	result, status, _ := strings.Cut(rest, " ")
	kill := &awa.Kill{Result: result, Status: status}
	if kill.Check() != nil {
		return &awa.Kill{}
	}
	return kill
}
