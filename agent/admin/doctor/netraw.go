package doctor

import (
	"os"
	"strconv"
	"strings"
)

// capNetRaw is the bit of CAP_NET_RAW in a capability set; see capabilities(7).
const capNetRaw = 1 << 13

// initLacksNetRaw reports whether process 1 is known to lack CAP_NET_RAW, so that no service can get it.
func initLacksNetRaw() bool {
	status, _ := os.ReadFile("/proc/1/status") // empty on error
	for line := range strings.Lines(string(status)) {
		if value, ok := strings.CutPrefix(line, "CapBnd:"); ok {
			set, err := strconv.ParseUint(strings.TrimSpace(value), 16, 64)
			return err == nil && set&capNetRaw == 0
		}
	}
	return false
}
