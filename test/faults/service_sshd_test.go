//go:build system

package faults

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"are-we-alive/test/support/testaid"
)

// withPrivateDirs is a shell script that runs a command with the empty directories that sshd needs. Its first argument is
// the socket that takes the place of /dev/log. The mounts are private, because `ip netns exec` makes a mount namespace for
// each command.
const withPrivateDirs = `mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var && mkdir /run/sshd /var/empty /run/dev &&
	mount --rbind /dev /run/dev && mount -t tmpfs tmpfs /dev && ln -s /run/dev/null /run/dev/urandom /dev &&
	ln -s "$1" /dev/log && shift && exec "$@"`

// newerSSHD returns the path at which test/install-servers.sh installs OpenSSH 10, or "" if it is missing.
func newerSSHD() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	path := filepath.Join(cache, "are-we-alive", "openssh", "bin", "sshd")
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// startSSHD starts an sshd with its built-in settings, and one user who has a key.
func startSSHD(h *host, sshd string) *service {
	t := h.t
	t.Helper()
	home := t.TempDir()
	hostKey := filepath.Join(home, "host_key")
	userKey := filepath.Join(home, "user_key")
	for _, key := range []string{hostKey, userKey} {
		must(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
	}
	testaid.NoError(t, os.Mkdir(filepath.Join(home, ".ssh"), 0o700))
	testaid.NoError(t, os.Rename(userKey+".pub", filepath.Join(home, ".ssh", "authorized_keys")))
	h.writeEtc("passwd", "operator:*:0:0::"+home+":/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n")

	const ready = "Server listening on 0.0.0.0"
	routine := regexp.MustCompile(`^(Server listening on|Accepted publickey for operator|Disconnected from user operator) |` +
		`^Received disconnect from .* disconnected by user$`)
	s := &service{host: h, port: "22"}
	daemon := h.command("sh", "-c", withPrivateDirs, "sh", s.startSyslog(),
		sshd, "-D", "-f", os.DevNull, "-h", hostKey, "-o", "PidFile=none")
	s.start(daemon, ready)
	s.login = func(from *host) error {
		_, err := from.run("ssh", "-F", "none", "-i", userKey, "-o", "IdentityAgent=none", "-o", "BatchMode=yes",
			"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile="+os.DevNull, "-o", "LogLevel=error",
			"-o", "ConnectTimeout=10", "operator@"+h.addr, "true")
		return err
	}
	s.complaints = func() []string { return slices.DeleteFunc(s.linesAfter(ready), routine.MatchString) }
	return s
}

// startSyslog returns a socket that takes the daemon's messages. They go to s.log, and with their times and process ids to
// s.syslogFile.
func (s *service) startSyslog() (socket string) {
	t := s.host.t
	t.Helper()
	dir := t.TempDir()
	socket = filepath.Join(dir, "log")
	conn, err := net.ListenPacket("unixgram", socket)
	testaid.NoError(t, err)
	file, err := os.Create(filepath.Join(dir, "auth.log"))
	testaid.NoError(t, err)
	s.syslogFile = file.Name()
	var reader sync.WaitGroup
	reader.Go(func() {
		packet := make([]byte, 8<<10)
		for {
			n, _, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			_, line, _ := strings.Cut(string(packet[:n]), ">") // after the priority
			_, message, _ := strings.Cut(line, "]: ")
			fmt.Fprintln(file, line)
			fmt.Fprintln(&s.log, message)
		}
	})
	t.Cleanup(func() {
		conn.Close()
		reader.Wait()
		file.Close()
	})
	return socket
}

// limitSSH runs `ufw limit ssh` and `ufw enable` on the host, with a new /etc/ufw of its own.
func (h *host) limitSSH() {
	t := h.t
	t.Helper()
	ufw := testaid.Tool(t, "ufw")
	testaid.NoError(t, os.CopyFS(h.etc("ufw"), os.DirFS("/usr/share/ufw/iptables")))
	testaid.NoError(t, os.Mkdir(h.etc("ufw/applications.d"), 0o755))
	must(t, "cp", "/usr/share/ufw/ufw.conf", h.etc("ufw"))
	// ip only warns if it can't mount the directory, and ufw would then enable the real firewall for the next boot.
	h.mustRun("test", "/etc/ufw", "-ef", h.etc("ufw"))
	h.mustRun(ufw, "limit", "ssh")
	h.mustRun(ufw, "--force", "enable")
}
