package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"time"

	"are-we-alive/pkg/awa"
)

// page measures how long an agent takes to render its page with all nodes, compared with the
// metrics for the same nodes. The other agents run in this process.
func page(ctx context.Context, b *bench) (err error) {
	const nodes = 1000
	dir := filepath.Join(b.dir, "page")
	c, err := listed{agents: nodes, apart: true}.start(ctx, dir)
	if err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, c.stop())
		debug.FreeOSMemory()
	}()
	web, err := unusedAddr()
	if err != nil {
		return err
	}
	a, err := startAgent(ctx, b, "page", nil, "--listen", c.first(), "--data-dir", folder(dir, 0), "--web", web)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.stop()) }()
	err = waitUntil(ctx, time.Minute, "the first sweep", func() bool {
		_, _, err := get(ctx, "http://"+web+"/sd")
		return err == nil
	})
	if err != nil {
		return err
	}
	const (
		all     = "/?others=show"
		metrics = "/metrics"
	)
	took := map[string][]time.Duration{}
	size := map[string]int{}
	for range b.sweeps {
		for _, path := range []string{all, metrics} {
			d, n, err := get(ctx, "http://"+web+path)
			if err != nil {
				return err
			}
			took[path] = append(took[path], d)
			size[path] = n
		}
		if err := sleep(ctx, 2100*time.Millisecond); err != nil { // until the cached response has expired
			return err
		}
	}
	b.atMost(fmt.Sprintf("the page of %d nodes, median", nodes), ms(median(took[all])), 50, "%.1f ms")
	b.atMost("its size", float64(size[all])/1000, 300, "%.0f kB")
	b.figure("the metrics of the same nodes, median", fmt.Sprintf("%.1f ms", ms(median(took[metrics]))))
	return nil
}

// unusedAddr returns an unused local address.
func unusedAddr() (string, error) {
	port, err := unusedPort()
	return awa.Addr("127.0.0.1", port), err
}

// get returns how long an answer takes, and its size.
func get(ctx context.Context, url string) (took time.Duration, size int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, 0, err
	}
	began := time.Now()
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, 0, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s", url, resp.Status)
	}
	return time.Since(began), len(body), err
}
