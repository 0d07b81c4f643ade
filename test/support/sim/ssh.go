package sim

import (
	"context"
	"io"
	"net"
	"slices"
	"time"

	"are-we-alive/pkg/awa"
)

// SSH is what a whole connection to port 22 gets.
type SSH string

// The behaviors of port 22.
const (
	Greets   SSH = ""
	IsFrozen SSH = "is frozen, and greets the waiting connections after its thaw"
	HangsUp  SSH = "is a gateway that closes each connection"
)

// SetSSH sets what port 22 of a node does. The judge doesn't know of it.
func (w *World) SetSSH(name string, ssh SSH) {
	w.tell("SetSSH", name, ssh)
	w.set(w.named(name), func(st *state) { st.ssh = ssh })
}

// StallSSH keeps the greetings of a node from one agent, as a broken firewall can.
func (w *World) StallSSH(agent, name string) {
	w.tell("StallSSH", agent, name)
	w.set(w.named(name), func(st *state) { st.sshStallsFor = w.named(agent) })
}

// SSHLog returns when the sshd of a node has greeted a connection. It logs each, and fail2ban can count them.
func (w *World) SSHLog(name string) []time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.named(name).sshLog)
}

// openSSH implements probe.Config.Open.
func (p *process) openSSH(ctx context.Context, host string, _ awa.Port) (net.Conn, error) {
	p.checkMayProbe(host)
	if err := p.probePort(ctx, host); err != nil {
		return nil, err
	}
	client, server := net.Pipe()
	go p.serveSSH(server, p.w.byHost[host])
	return client, nil
}

func (p *process) serveSSH(conn net.Conn, s *server) {
	defer conn.Close()
	boots := p.w.now().of(s).boots
	for st := p.w.now().of(s); st.boots == boots && st.ssh != HangsUp; st = p.w.now().of(s) {
		if st.ssh == IsFrozen || st.sshStallsFor == p.server {
			if pause(p.life, time.Second) != nil {
				return
			}
			continue
		}
		if _, err := io.WriteString(conn, "SSH-2.0-Simulated\r\n"); err == nil {
			p.w.mu.Lock()
			s.sshLog = append(s.sshLog, time.Now())
			p.w.mu.Unlock()
		}
		return
	}
}
