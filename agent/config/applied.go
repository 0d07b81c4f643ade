package config

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/alecthomas/kong"
	"github.com/goccy/go-json"

	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/files"
)

// appliedName is the file in the data directory that has Applied, in JSON.
const appliedName = "settings.json"

// Applied records which values of its file a running agent uses, so that another process can tell what has changed
// since. It has only salted digests, because values can be secret.
type Applied struct {
	Instance string `json:"instance"` // of the agent's run; see awa.Self
	File     string `json:"file"`     // absolute; "" for none
	Salt     string `json:"salt"`
	// Digests omits the keys that a flag or a variable sets, because their values in the file have no effect.
	Digests map[string]string `json:"digests"`
}

// Applied returns the record of an agent that started with c, and took the keys that a reload applies from latest.
func (c *Config) Applied(instance string, latest *File) Applied {
	a := Applied{Instance: instance, File: c.File.absolutePath(), Salt: rand.Text()}
	a.Digests = c.File.digests(a.Salt)
	reloaded := latest.digests(a.Salt)
	for key, flag := range byKey(allFlags()) {
		switch {
		case slices.Contains(c.fixed, key):
			delete(a.Digests, key)
		case flag.Tag.Has("reload"):
			a.Digests[key] = reloaded[key]
		}
	}
	return a
}

// Save writes the record to a data directory. If that fails, the directory has no record rather than an old one. It
// doesn't sync, because the record means nothing once its agent has ended.
func (a Applied) Save(dataDir string) error {
	path := filepath.Join(dataDir, appliedName)
	text, err := json.Marshal(a)
	if err == nil {
		err = files.Replace(path, text)
	}
	if err != nil {
		os.Remove(path)
	}
	return err
}

// Pending lists the keys whose values in a file differ from an agent's applied values. Both lists are sorted.
type Pending struct {
	Instance string   // of that agent's run, which may have ended
	Restart  []string // keys that need a restart
	Reload   []string // keys that a reload applies
}

// ErrOtherFile means that an agent was started with another configuration file.
var ErrOtherFile = errors.New("the agent uses a different configuration file")

// Pending compares the file with the record in a data directory. The error is fs.ErrNotExist if there is no record.
// The environment of this process plays no part.
func (f *File) Pending(dataDir string) (Pending, error) {
	a, err := readApplied(filepath.Join(dataDir, appliedName))
	if err != nil {
		return Pending{}, err
	}
	if a.File != "" && !isSameFile(a.File, f.Path) {
		return Pending{}, ErrOtherFile
	}
	p := Pending{Instance: a.Instance}
	now := f.digests(a.Salt)
	flags := byKey(allFlags())
	for _, key := range slices.Sorted(maps.Keys(flags)) {
		applied, isFromFile := a.Digests[key]
		switch {
		case !isFromFile || applied == now[key]:
		case flags[key].Tag.Has("reload"):
			p.Reload = append(p.Reload, key)
		default:
			p.Restart = append(p.Restart, key)
		}
	}
	return p, nil
}

func readApplied(path string) (a Applied, err error) {
	// Root reads this file, but the agent's user can replace it, for example with a link to a device.
	info, err := os.Lstat(path)
	if err != nil {
		return a, err
	}
	if !info.Mode().IsRegular() {
		return a, &fs.PathError{Op: "read", Path: path, Err: fs.ErrInvalid}
	}
	file, err := os.Open(path)
	if err != nil {
		return a, err
	}
	defer file.Close()
	err = json.NewDecoder(io.LimitReader(file, conf.MaxSize)).Decode(&a)
	return a, err
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (f *File) absolutePath() string {
	if f.Path == "" {
		return ""
	}
	return absolute(f.Path)
}

// absolute returns the absolute form of path, or path itself if the working directory is gone.
func absolute(path string) string {
	full, err := filepath.Abs(path)
	if err != nil {
		return path
	}
	return full
}

// digests returns a digest of each key's value in the file, or of its default.
func (f *File) digests(salt string) map[string]string {
	all := map[string]string{}
	for key, flag := range f.flags {
		mac := hmac.New(sha256.New, []byte(salt))
		fmt.Fprintf(mac, "%s=%s", key, f.canonical(flag))
		all[key] = hex.EncodeToString(mac.Sum(nil))
	}
	return all
}

// canonical returns a text for a flag's value that doesn't depend on how the file spells it. The text can be secret.
func (f *File) canonical(flag *kong.Flag) string {
	text := fmt.Sprintf("%v", reflect.Indirect(flag.Target))
	_, hidesSecrets := flag.Target.Addr().Interface().(encoding.TextUnmarshaler)
	if !hidesSecrets || flag.Target.IsZero() {
		return text
	}
	var all []byte
	for _, m := range f.members[Key(flag)] {
		var decoded any
		json.Unmarshal(m.Value, &decoded) // ReadFile has checked it
		sorted, _ := json.Marshal(decoded)
		all = append(all, sorted...)
	}
	return string(all)
}
