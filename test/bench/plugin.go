package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/trust"
)

// checkHTTP is where Debian's monitoring-plugins-basic puts it.
const checkHTTP = "/usr/lib/nagios/plugins/check_http"

// plugin measures check_awa from start to exit, compared with check_http. With TLS, both show a certificate, but only
// check_awa verifies the server's.
func plugin(ctx context.Context, b *bench) error {
	if _, err := os.Stat(checkHTTP); err != nil {
		b.note("SKIPPED: there is no %s: apt-get install monitoring-plugins-basic", checkHTTP)
		return nil
	}
	b.note("without TLS")
	if err := b.besideCheckHTTP(ctx, nil, 1.5); err != nil {
		return err
	}
	b.note("with TLS")
	if err := b.besideCheckHTTP(ctx, b.sharedKeys, 1); err != nil {
		return err
	}
	b.note("(run in turns, %d times; a ratio is the median of the ratios of all turns)", b.pairs)
	return nil
}

// besideCheckHTTP compares a check of ten agents with a check of one URL. k is nil for no TLS.
func (b *bench) besideCheckHTTP(ctx context.Context, k *keys, aim float64) (err error) {
	dir, err := os.MkdirTemp(b.dir, "cluster")
	if err != nil {
		return err
	}
	v, err := b.current()
	if err != nil {
		return err
	}
	bin, err := install(v.check(), dir)
	if err != nil {
		return err
	}
	c, err := listed{agents: 10, keys: k}.start(ctx, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	web, flags, err := startWeb(dir, k)
	if err != nil {
		return err
	}
	defer web.Close()
	// The other agents dial nobody, so they say that they can't reach the one asked, and nobody votes.
	ours := &timed{name: "check_awa, ten agents", command: []string{bin, "-H", c.first(),
		"--health", "NOT_REACHED=ok", "--health", "NO_MAJORITY=ok", "-k", k.checkFile()}}
	theirs := &timed{name: "check_http, one URL", command: append([]string{checkHTTP}, flags...)}
	if err := b.inTurns(ctx, ours, theirs); err != nil {
		return err
	}
	b.atMost("check_awa / check_http", ours.ratioTo(theirs), aim, "%.2f")
	return nil
}

// install copies a program into dir, as a package manager does, and returns its new path. A binary fresh
// from Go's linker can run a sixth slower than its copy, until it is reread from disk.
func install(path, dir string) (string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	installed := filepath.Join(dir, filepath.Base(path))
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

// startWeb serves one small page, and returns the flags with which check_http asks for it. With keys, the server shows
// an agent's certificate and requires one from its clients.
func startWeb(dir string, k *keys) (web *httptest.Server, flags []string, err error) {
	web = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "ok")
	}))
	addr := web.Listener.Addr().(*net.TCPAddr)
	flags = []string{"-H", addr.IP.String(), "-p", strconv.Itoa(addr.Port), "-u", "/"}
	if k == nil {
		web.Start()
		return web, flags, nil
	}
	web.TLS, err = exportTLS(dir, k)
	if err != nil {
		web.Close()
		return nil, nil, err
	}
	web.StartTLS()
	flags = append(flags, "--ssl", "-J", filepath.Join(dir, trust.CertFile), "-K", filepath.Join(dir, trust.KeyFile))
	return web, flags, nil
}

// exportTLS writes an agent's certificate and its key into dir, and returns the settings of a server that uses them.
func exportTLS(dir string, k *keys) (*tls.Config, error) {
	if err := trust.Export(dir, []trust.Key{k.key}, awa.RoleMember); err != nil {
		return nil, err
	}
	cert, err := tls.LoadX509KeyPair(filepath.Join(dir, trust.CertFile), filepath.Join(dir, trust.KeyFile))
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		Certificates:     []tls.Certificate{cert},
		ClientAuth:       tls.RequireAnyClientCert,
		MinVersion:       tls.VersionTLS13,
		CurvePreferences: []tls.CurveID{tls.X25519},
	}, nil
}
