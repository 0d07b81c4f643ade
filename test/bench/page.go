package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/past"
)

// pageNodes is the size of the cluster whose pages are measured.
const pageNodes = 1000

// page measures the pages of an agent with a year of flapping, and its memory while it is asked for many different
// pages.
func page(ctx context.Context, b *bench) error {
	for _, v := range []pageView{
		{"the page of the node that flaps hourly", "/?node=" + nameOf(1), 500},
		{"30 days of 1000 nodes", "/?others=show&range=30d", 500},
		{"24 hours of 1000 nodes", "/?others=show", 50},
	} {
		if err := b.withPage(ctx, v.measure); err != nil {
			return err
		}
	}
	return b.withPage(ctx, manyFilters)
}

// writeFlapping makes up a past for all nodes of a long list, except the agent's own.
func writeFlapping(dataDir string) error {
	var names []string
	for i := 1; i < pageNodes; i++ {
		names = append(names, nameOf(i))
	}
	return past.Write(dataDir, 365*past.Day, past.Flapping(names))
}

// pageMeasure measures an agent whose page has the URL web.
type pageMeasure func(ctx context.Context, b *bench, a *agentProcess, web string) error

// withPage starts a new agent, which has cached nothing, and measures it after its first sweep.
func (b *bench) withPage(ctx context.Context, measure pageMeasure) (err error) {
	web, err := unusedAddr()
	if err != nil {
		return err
	}
	v, err := b.current()
	if err != nil {
		return err
	}
	f, err := b.startFleet(ctx, v, fleetConfig{nodes: pageNodes, flags: []string{"--web", web}, prepare: writeFlapping})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.stop()) }()
	err = waitUntil(ctx, time.Minute, "the first sweep", func() bool {
		_, _, err := get(ctx, "http://"+web+"/sd")
		return err == nil
	})
	if err != nil {
		return err
	}
	return measure(ctx, b, f.agentProcess, "http://"+web)
}

// pageView is a page to measure.
type pageView struct {
	what, path string
	medianAim  float64 // in milliseconds
}

func (v pageView) measure(ctx context.Context, b *bench, a *agentProcess, web string) error {
	var first time.Duration
	var size int
	cpu, err := a.cpuDuring(func() (err error) {
		first, size, err = get(ctx, web+v.path)
		return err
	})
	if err != nil {
		return err
	}
	later, err := medianUncached(ctx, b, web+v.path)
	if err != nil {
		return err
	}
	b.atMost(v.what+", first request", ms(first), 500, "%.1f ms")
	b.figure("the agent's processor time meanwhile", fmt.Sprintf("%.1f ms", ms(cpu)))
	b.atMost("later requests, median", ms(later), v.medianAim, "%.1f ms")
	b.atMost("its size", float64(size)/1000, 300, "%.0f kB")
	return nil
}

// medianUncached returns the median time of requests that the agent doesn't answer with a cached response.
func medianUncached(ctx context.Context, b *bench, url string) (time.Duration, error) {
	var took []time.Duration
	for range b.pages {
		if err := sleep(ctx, 2100*time.Millisecond); err != nil { // until the cached response has expired
			return 0, err
		}
		d, _, err := get(ctx, url)
		if err != nil {
			return 0, err
		}
		took = append(took, d)
	}
	return median(took), nil
}

// manyFilters compares the agent's memory after 1,000 different filters with that after 1,000 requests with a few. Idle
// memory is not the baseline, because any load makes the heap grow to its working size.
func manyFilters(ctx context.Context, b *bench, a *agentProcess, web string) error {
	metrics, err := medianUncached(ctx, b, web+"/metrics")
	if err != nil {
		return err
	}
	b.figure("the metrics of the same nodes, median", fmt.Sprintf("%.1f ms", ms(metrics)))
	idle, err := rss(a.pid())
	if err != nil {
		return err
	}
	memoryAfter := func(different int) (float64, error) {
		for i := range 1000 {
			if _, _, err := get(ctx, fmt.Sprintf("%s/?range=30d&q=%03d", web, i%different)); err != nil {
				return 0, err
			}
		}
		return rss(a.pid())
	}
	few, err := memoryAfter(10)
	if err != nil {
		return err
	}
	many, err := memoryAfter(1000)
	if err != nil {
		return err
	}
	b.figure("memory before the first page", fmt.Sprintf("%.0f MB", idle))
	b.figure("after 1000 requests with 10 filters", fmt.Sprintf("%.0f MB", few))
	b.atMost("after 1000 different filters", many, 1.1*few, "%.0f MB")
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
