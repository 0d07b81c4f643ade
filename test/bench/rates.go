package main

import (
	"context"
	"time"
)

// idleRate is what a process uses over time.
type idleRate struct {
	wakeups float64 // per second
	core    float64 // share of one core, in percent
	traffic float64 // of its server, in GB a day
	memory  float64 // resident at the end, in MB
	private float64 // the part of it that is not pages of files
}

func medianRate(rates []idleRate) idleRate {
	var wakeups, core, traffic, memory, private []float64
	for _, r := range rates {
		wakeups = append(wakeups, r.wakeups)
		core = append(core, r.core)
		traffic = append(traffic, r.traffic)
		memory = append(memory, r.memory)
		private = append(private, r.private)
	}
	return idleRate{wakeups: median(wakeups), core: median(core), traffic: median(traffic), memory: median(memory),
		private: median(private)}
}

func totalCore(rates []idleRate) (sum float64) {
	for _, r := range rates {
		sum += r.core
	}
	return sum
}

// ratesOf watches processes for d.
func ratesOf(ctx context.Context, pids []int, d time.Duration) (rates []idleRate, err error) {
	before := make([]scheduled, len(pids))
	bytesBefore := make([]int64, len(pids))
	for i, pid := range pids {
		before[i], err = scheduledOf(pid)
		if err != nil {
			return nil, err
		}
		bytesBefore[i], err = trafficOf(pid)
		if err != nil {
			return nil, err
		}
	}
	if err := sleep(ctx, d); err != nil {
		return nil, err
	}
	for i, pid := range pids {
		after, err := scheduledOf(pid)
		if err != nil {
			return nil, err
		}
		bytesAfter, err := trafficOf(pid)
		if err != nil {
			return nil, err
		}
		memory, err := rss(pid)
		if err != nil {
			return nil, err
		}
		private, err := memoryNow(pid, "RssAnon:")
		if err != nil {
			return nil, err
		}
		rates = append(rates, idleRate{
			memory:  memory,
			private: private,
			wakeups: float64(after.turns-before[i].turns) / d.Seconds(),
			core:    100 * float64(after.cpu-before[i].cpu) / float64(d),
			traffic: float64(bytesAfter-bytesBefore[i]) / 1e9 / (d.Hours() / 24),
		})
	}
	return rates, nil
}
