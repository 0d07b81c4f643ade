package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/config"
	"are-we-alive/agent/host/command"
	"are-we-alive/agent/list/store"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
	"are-we-alive/pkg/trust"
)

// setup is the server that init or join sets up: the paths and contents of its files.
type setup struct {
	configFile, keyFile, dataDir string

	root     bool
	hostname func() (string, error)
	// start starts the service, or restarts it if its files changed, and reports whether it did either. It is nil
	// without systemd.
	start func(ctx context.Context, changed bool) (started bool, err error)
	// check runs check_awa; doctor runs awa-agent doctor.
	check  func(ctx context.Context, std streams, args ...string) error
	doctor func(ctx context.Context, std streams) error

	file   *config.File // without variables, because the service doesn't get those of this shell
	keys   []trust.Key  // nil if the key file doesn't exist
	host   string       // name or address at which other servers reach this server
	port   awa.Port
	own    string    // local address of the agent, HOST:PORT
	wanted []setting // what write adds, unless the configuration has the key
}

// setting is a configuration key with its value in JSON.
type setting struct{ key, value string }

// thisServer is the server that this process runs on.
func thisServer() *setup {
	s := &setup{configFile: awa.ConfigFile, keyFile: awa.ClusterKeyFile, dataDir: awa.DataDir, root: os.Geteuid() == 0,
		hostname: os.Hostname, check: runCheck, doctor: (&doctorCmd{}).Run}
	if system.HasSystemd() {
		s.start = startUnit
	}
	return s
}

// read reads the existing configuration and key files. myHost is the value of --my-host, or "".
func (s *setup) read(myHost string) (err error) {
	s.file, err = config.ReadFile(s.configFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if s.file.Has("key_file") {
		s.keyFile = s.file.Text("key_file")
	}
	if s.file.Has("data_dir") {
		s.dataDir = s.file.Text("data_dir")
	}
	if s.keyFile == "" {
		return fmt.Errorf("%s turns the cluster key off: remove key_file from it", s.configFile)
	}
	if _, err := os.Lstat(s.keyFile); !errors.Is(err, fs.ErrNotExist) {
		if s.keys, err = trust.ReadFile(s.keyFile, false); err != nil {
			return err
		}
		if _, err := trust.NewClient(s.keys, awa.RoleMember); err != nil {
			return fmt.Errorf("key file %s: %w", s.keyFile, err)
		}
	}
	return s.readHost(myHost)
}

// readHost determines the agent's external and local addresses.
func (s *setup) readHost(myHost string) (err error) {
	host := s.file.Text("my_host")
	named := s.file.Has("my_host")
	switch {
	case named && myHost != "" && myHost != host:
		return fmt.Errorf("%s has another my_host, %s: change it there", s.configFile, host)
	case myHost != "":
		if err := errors.Join(awa.CheckHost(myHost), awa.CheckReachable(myHost)); err != nil {
			return fmt.Errorf("--my-host: %w", err)
		}
		host, s.wanted = myHost, []setting{{"my_host", strconv.Quote(myHost)}}
	case !named:
		if host, err = s.hostname(); err != nil {
			return fmt.Errorf("the host name can't be read: %w", err)
		}
		if !config.IsHostName(host) {
			return fmt.Errorf("the host name is %s, which other servers can't reach: %s", host, config.SetName)
		}
	}
	s.host = host
	listen := s.file.Text("listen")
	myPort := s.file.Text("my_port")
	own, port, err := awa.ParseAddr(conf.ListenAddr(listen, myPort), awa.DefaultPort)
	if err != nil {
		return fmt.Errorf("%s: listen: %w", s.configFile, err)
	}
	s.own, s.port = awa.Addr(own, port), port
	if myPort != "" {
		if s.port, err = awa.ParsePort(myPort); err != nil {
			return fmt.Errorf("%s: my_port: %w", s.configFile, err)
		}
	}
	return nil
}

// cluster returns the cluster id of this server's node list, or "" if it has no list.
func (s *setup) cluster(ctx context.Context) (string, error) {
	path := filepath.Join(s.dataDir, "awa.db")
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if self, err := s.ping(ctx); err == nil {
		return self.Cluster, nil
	}
	list, err := store.Open(path)
	if err != nil {
		return "", err
	}
	return list.Meta().Cluster, list.Close()
}

// ping pings the local agent.
func (s *setup) ping(ctx context.Context) (awa.Self, error) {
	return pingOnce(ctx, s.keys, s.own, time.Second)
}

// pingOnce pings an agent with a new client.
func pingOnce(ctx context.Context, keys []trust.Key, addr string, within time.Duration) (awa.Self, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	client, err := system.NewClient(keys, awa.RoleMember)
	if err != nil {
		return awa.Self{}, err
	}
	defer client.Close()
	return client.Ping(ctx, addr, true)
}

// leaving returns instructions for taking this server out of its cluster.
func (s *setup) leaving() string {
	key, data := command.Quote(s.keyFile), command.Quote(strings.TrimRight(s.dataDir, "/"))
	return fmt.Sprintf("To move it, first run: systemctl stop awa-agent; mv %s %[1]s.old; mv %s %[2]s.old", key, data)
}

// write adds the missing key file and settings, prints what it did, and reports whether anything changed. If it fails
// halfway, the same command does the rest.
func (s *setup) write(out io.Writer, keys []trust.Key) (changed bool, err error) {
	if err := os.MkdirAll(filepath.Dir(s.configFile), 0o755); err != nil {
		return false, err
	}
	didKey, didConfig := "Kept", "Kept"
	if s.keys == nil {
		owner, _ := user.Lookup(config.ServiceUser) // nil without the package
		// Unlike Rename, Link never overwrites.
		if err := installKey(s.keyFile, keys, owner, os.Link); err != nil {
			return false, err
		}
		s.keys, didKey, changed = keys, "Wrote", true
	}
	text, err := os.ReadFile(s.configFile)
	missing := slices.DeleteFunc(s.wanted, func(want setting) bool { return s.file.Has(want.key) })
	if s.file.Fields == nil {
		text, didConfig, err = []byte("{}\n"), "Wrote", nil
	} else if len(missing) > 0 {
		didConfig = "Added " + missing[len(missing)-1].key + " to"
	}
	if err == nil && didConfig != "Kept" {
		for _, want := range missing {
			text = insert(text, fmt.Sprintf("%q: %s", want.key, want.value))
		}
		changed, err = true, replaceConfig(s.configFile, text)
	}
	if err != nil {
		return changed, err
	}
	return changed, printf(out, "%s the cluster key: %s\n%s the configuration: %s\n", didKey, s.keyFile, didConfig,
		s.configFile)
}

// syncFolderOf syncs the directory of path, so that the file's name survives a power failure.
func syncFolderOf(path string) error {
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer folder.Close()
	return awa.SyncFolder(folder)
}

// insert adds line as the first member of a JSON object, and keeps the rest of the text unchanged.
func insert(object []byte, line string) []byte {
	head, rest, _ := bytes.Cut(object, []byte("{"))
	body := bytes.TrimLeft(rest, " \t\r\n")
	blank := string(rest[:len(rest)-len(body)])
	if body[0] == '}' {
		return fmt.Appendf(nil, "%s{%s%s", head, line, body)
	}
	return fmt.Appendf(nil, "%s{%s%s,%s%s", head, blank, line, cmp.Or(blank, " "), body)
}

// installKey writes a key file for owner, or for this user if owner is nil. place moves the file to path once it is
// complete. That is safe in a directory that only root can write to.
func installKey(path string, keys []trust.Key, owner *user.User, place func(from, to string) error) error {
	temp := path + ".new"
	os.Remove(temp) // left over from a killed run
	if err := trust.WriteFile(temp, keys[0], keys[1:]...); err != nil {
		return err
	}
	defer os.Remove(temp)
	if owner != nil {
		uid, gid := system.IDs(owner)
		if err := os.Chown(temp, uid, gid); err != nil {
			return err
		}
	}
	return errors.Join(place(temp, path), syncFolderOf(path))
}

// replaceConfig atomically replaces a configuration file, keeping its owner and mode.
func replaceConfig(path string, text []byte) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	temp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".new-*")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
		owner := info.Sys().(*syscall.Stat_t)
		if err := temp.Chown(int(owner.Uid), int(owner.Gid)); err != nil {
			return errors.Join(err, temp.Close())
		}
	}
	_, err = temp.Write(text)
	if err = errors.Join(err, temp.Chmod(mode), temp.Sync(), temp.Close()); err != nil {
		return err
	}
	return errors.Join(os.Rename(temp.Name(), path), syncFolderOf(path))
}
