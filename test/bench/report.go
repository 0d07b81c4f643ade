package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// report prints figures as they come, in columns.
type report struct {
	out         io.Writer
	met, missed int
}

// facts prints a description of the machine.
func (r *report) facts(scratch string) {
	if scratch == "" {
		scratch = os.TempDir()
	}
	r.note("machine: %d cores (%s), %s %s/%s, kernel %s", runtime.NumCPU(), cpuModel(), runtime.Version(), runtime.GOOS,
		runtime.GOARCH, firstLine("/proc/sys/kernel/osrelease"))
	r.note("open-file limit: %d", openFiles())
	r.note("data in %s on %s; load average before the start: %s", scratch, disk(scratch), firstLine("/proc/loadavg"))
}

func (r *report) section(title, command string) {
	fmt.Fprintf(r.out, "\n%s\n  $ %s\n", title, command)
}

// note prints a line without a figure.
func (r *report) note(format string, args ...any) {
	fmt.Fprintf(r.out, "  "+format+"\n", args...)
}

// figure prints a figure that has no target.
func (r *report) figure(what, value string) { r.row(what, value, "", "") }

// atMost prints a figure and its upper target, both with format, which takes one number.
func (r *report) atMost(what string, value, aim float64, format string) {
	r.judged(what, fmt.Sprintf(format, value), "at most "+fmt.Sprintf(format, aim), value <= aim)
}

func (r *report) judged(what, value, aim string, met bool) { r.row(what, value, aim, r.count(met)) }

// count counts an aim, and returns the word for it.
func (r *report) count(met bool) string {
	if met {
		r.met++
		return "met"
	}
	r.missed++
	return "MISSED"
}

// columns prints the headings for the figures of both versions.
func (r *report) columns() { r.bothTexts("", pair[string]{released: baseline, today: "today"}) }

// both prints a figure of both versions that has no target.
func (r *report) both(what string, values pair[float64], format string) {
	r.bothTexts(what, formatBoth(values, format))
}

func (r *report) bothTexts(what string, values pair[string]) { r.bothRow(what, values, "", "") }

// bothAtMost prints a figure of both versions, and the upper target for today's.
func (r *report) bothAtMost(what string, values pair[float64], aim float64, format string) {
	r.bothJudged(what, formatBoth(values, format), "at most "+fmt.Sprintf(format, aim), values[today] <= aim)
}

func (r *report) bothJudged(what string, values pair[string], aim string, met bool) {
	r.bothRow(what, values, aim, r.count(met))
}

func (r *report) bothRow(what string, values pair[string], aim, verdict string) {
	r.row(fmt.Sprintf("%-46s%14s", what, values[released]), values[today], aim, verdict)
}

func formatBoth(values pair[float64], format string) (texts pair[string]) {
	for i, value := range values {
		texts[i] = fmt.Sprintf(format, value)
	}
	return texts
}

func (r *report) row(what, value, aim, verdict string) {
	line := fmt.Sprintf("  %-60s %14s   %-18s %s", what, value, aim, verdict)
	fmt.Fprintln(r.out, strings.TrimRight(line, " "))
}

func (r *report) end() {
	fmt.Fprintf(r.out, "\n%d aims met, %d missed\n", r.met, r.missed)
}

// percentile sorts the samples and returns their pth percentile, or 0 if there are none.
func percentile[T time.Duration | float64](samples []T, p int) T {
	if len(samples) == 0 {
		return 0
	}
	slices.Sort(samples)
	return samples[min(len(samples)*p/100, len(samples)-1)]
}

func median[T time.Duration | float64](samples []T) T { return percentile(samples, 50) }

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func firstLine(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return "unknown"
	}
	line, _, _ := strings.Cut(string(b), "\n")
	return line
}

func cpuModel() string {
	f, err := os.Open("/proc/cpuinfo")
	if err != nil {
		return "unknown"
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		key, value, _ := strings.Cut(lines.Text(), ":")
		if strings.TrimSpace(key) == "model name" {
			return strings.TrimSpace(value)
		}
	}
	return "unknown"
}

// disk names the device and the file system that hold a directory.
func disk(path string) string {
	var st syscall.Stat_t
	if err := syscall.Stat(path, &st); err != nil {
		return "an unknown disk"
	}
	device := fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev))
	f, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return "an unknown disk"
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		mount, source, _ := strings.Cut(lines.Text(), " - ") // see proc_pid_mountinfo(5)
		m := strings.Fields(mount)
		s := strings.Fields(source)
		if len(m) > 2 && len(s) > 1 && m[2] == device {
			return fmt.Sprintf("%s (%s)", s[1], s[0])
		}
	}
	return "an unknown disk"
}
