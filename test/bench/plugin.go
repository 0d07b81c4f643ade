package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// checkHTTP is where Debian's monitoring-plugins-basic puts it.
const checkHTTP = "/usr/lib/nagios/plugins/check_http"

// plugin measures check_awa from start to exit, compared with check_http and with an empty Go
// program.
func plugin(ctx context.Context, b *bench) error { return b.plugins(ctx, nil, 1.5) }

// pluginTLS is like plugin, over mutual TLS. Unlike check_awa, check_http can't verify the server's
// certificate.
func pluginTLS(ctx context.Context, b *bench) error {
	if _, err := nginx(); err != nil {
		b.note("SKIPPED: there is no nginx: apt-get install nginx-light")
		return nil
	}
	k, err := newKeys(b.dir)
	if err != nil {
		return err
	}
	return b.plugins(ctx, k, 1.0)
}

// nginx finds the program, which is often not in the path.
func nginx() (string, error) {
	path, err := exec.LookPath("nginx")
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/nginx")
	}
	return path, err
}

func (b *bench) plugins(ctx context.Context, k *keys, aim float64) (err error) {
	if _, err := os.Stat(checkHTTP); err != nil {
		b.note("SKIPPED: there is no %s: apt-get install monitoring-plugins-basic", checkHTTP)
		return nil
	}
	v, err := b.current()
	if err != nil {
		return err
	}
	bin, err := b.install(v.check(), "check_awa")
	if err != nil {
		return err
	}
	const agents = 10
	c, err := listed{agents: agents, keys: k}.start(ctx, b.dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	web, err := startWeb(ctx, b.dir, k)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, web.stop()) }()
	host, port, err := net.SplitHostPort(web.addr)
	if err != nil {
		return err
	}
	// The other agents dial nobody, so they say that they can't reach the one asked, and nobody votes.
	ours := &timed{name: "check_awa, ten agents", command: []string{bin, "-H", c.first(),
		"--health", "NOT_REACHED=ok", "--health", "NO_MAJORITY=ok", "-k", k.checkFile()}}
	theirs := &timed{name: "check_http, one URL",
		command: append([]string{checkHTTP, "-H", host, "-p", port, "-u", "/"}, web.flags...)}
	if err := b.inTurns(ctx, ours, theirs); err != nil {
		return err
	}
	b.atMost("check_awa / check_http", ours.ratioTo(theirs), aim, "%.2f")
	b.note("(the URL is served by %s)", web.by)
	b.note("(%s)", strings.Join(theirs.command, " "))
	if k != nil {
		return nil
	}
	return b.compareStartup(ctx, ours, c.first())
}

// compareStartup compares check_awa with an empty Go program. A third program, which only links the same
// libraries and queries the same agent, gives the lower bound.
func (b *bench) compareStartup(ctx context.Context, ours *timed, agent string) error {
	nothing, err := b.build(ctx, "nothing")
	if err != nil {
		return err
	}
	floor, err := b.build(ctx, "floor")
	if err != nil {
		return err
	}
	empty := &timed{name: "a Go program that does nothing", command: []string{nothing}}
	linked := &timed{name: "one that links kong, go-json and crypto/tls", command: []string{floor}}
	asking := &timed{name: "one that links them and asks the agent", command: []string{floor, agent}}
	if err := b.inTurns(ctx, ours, empty, linked, asking); err != nil {
		return err
	}
	b.atMost("check_awa / a Go program that does nothing", ours.ratioTo(empty), 6, "%.2f")
	b.figure("one that links them / one that does nothing", fmt.Sprintf("%.2f", linked.ratioTo(empty)))
	b.figure("one that links them and asks / one that does nothing", fmt.Sprintf("%.2f", asking.ratioTo(empty)))
	return nil
}

// build builds a program of this directory as make build does, and returns its path.
func (b *bench) build(ctx context.Context, name string) (string, error) {
	path := filepath.Join(b.dir, name+".built")
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags", "-s -w", "-o", path,
		"are-we-alive/test/bench/"+name)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%s: %w: %s", build, err, out)
	}
	return b.install(path, name)
}

// install copies a program, as a package manager does, and returns its new path. A binary fresh
// from Go's linker can run a sixth slower than its copy, until it is reread from disk.
func (b *bench) install(path, name string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	installed := filepath.Join(b.dir, name)
	return installed, os.WriteFile(installed, text, 0o700)
}

// timed is a program whose runs are timed.
type timed struct {
	name    string
	command []string
	took    []time.Duration // in each turn
}

// inTurns runs the programs one after the other, b.pairs times. It varies the order, because the
// agents are still busy when check_awa exits, which slows down the next program.
func (b *bench) inTurns(ctx context.Context, programs ...*timed) error {
	const cold = 3 // warm-up turns, which may read files from disk
	for _, p := range programs {
		p.took = nil
	}
	for turn := range b.pairs + cold {
		for _, i := range rand.Perm(len(programs)) {
			p := programs[i]
			took, err := timeProcess(ctx, p.command)
			if err != nil {
				return err
			}
			if turn >= cold {
				p.took = append(p.took, took)
			}
		}
	}
	for _, p := range programs {
		b.figure(p.name+", median", fmt.Sprintf("%.2f ms", ms(median(slices.Clone(p.took)))))
	}
	b.note("(run in turns, %d times; the ratios below are medians of those of each turn)", b.pairs)
	return nil
}

// ratioTo returns the ratio of p's time to that of a program that it alternated with.
func (p *timed) ratioTo(other *timed) float64 {
	ratios := make([]float64, len(p.took))
	for i := range ratios {
		ratios[i] = float64(p.took[i]) / float64(other.took[i])
	}
	return median(ratios)
}

// timeProcess runs a program, which must report OK, and returns its run time.
func timeProcess(ctx context.Context, command []string) (time.Duration, error) {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	begin := time.Now()
	out, err := cmd.CombinedOutput()
	took := time.Since(begin)
	if err != nil {
		return 0, fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return took, nil
}

// web is a server of one small page.
type web struct {
	addr, by string
	flags    []string // for check_http, in addition to the address
	stop     func() error
}

// startWeb starts nginx if it is installed, and otherwise a server in this process. With keys,
// nginx is required. It then presents an agent-style certificate and requires one from clients.
func startWeb(ctx context.Context, dir string, k *keys) (*web, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	path, err := nginx()
	if err != nil {
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Write([]byte("ok\n"))
		})}
		go server.Serve(ln) // Close ends it
		return &web{ln.Addr().String(), "a server in this process, since there is no nginx", nil, server.Close}, nil
	}
	addr := ln.Addr().String()
	ln.Close()
	conf := filepath.Join(dir, "nginx.conf")
	text, flags, err := nginxConf(dir, addr, k)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		return nil, err
	}
	cmd := exec.Command(path, "-p", dir, "-c", conf, "-e", "stderr")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	var said strings.Builder
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	stop := func() error {
		cmd.Process.Signal(syscall.SIGTERM) // an error means that it has ended
		return cmd.Wait()
	}
	err = waitUntil(ctx, 5*time.Second, "nginx", func() bool {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			c.Close()
		}
		return err == nil
	})
	if err != nil {
		return nil, errors.Join(err, stop(), errors.New(said.String()))
	}
	return &web{addr, "nginx (" + path + ", return 200)", flags, stop}, nil
}

// nginxConf is nginx's configuration, and what check_http needs to ask it.
func nginxConf(dir, addr string, k *keys) (text string, flags []string, err error) {
	var secure, setup string
	if k != nil {
		if err := trust.Export(dir, []trust.Key{k.key}, awa.RoleMember); err != nil {
			return "", nil, err
		}
		in := func(name string) string { return filepath.Join(dir, name) }
		secure = " ssl"
		setup = fmt.Sprintf("ssl_certificate %s; ssl_certificate_key %s; ssl_client_certificate %s; ssl_verify_client "+
			"on; ssl_protocols TLSv1.3; ssl_ecdh_curve X25519;",
			in(trust.CertFile), in(trust.KeyFile), in(trust.CAFile))
		flags = []string{"--ssl", "-J", in(trust.CertFile), "-K", in(trust.KeyFile)}
	}
	return fmt.Sprintf(`daemon off; master_process off; pid %[1]s/nginx.pid; error_log stderr crit;
events {}
http {
	access_log off; client_body_temp_path %[1]s/body; proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi; uwsgi_temp_path %[1]s/uwsgi; scgi_temp_path %[1]s/scgi;
	server { listen %[2]s%[3]s; %[4]s location / { return 200 "ok\n"; } }
}
`, dir, addr, secure, setup), flags, nil
}
