package daemon

import "testing"

// At every open-file limit, each part gets enough descriptors, and their sum stays within the limit.
func TestShare(t *testing.T) {
	t.Parallel()
	for limit := minFiles; limit < plentyFiles; limit += 1 + limit/50 {
		for _, web := range []bool{false, true} {
			d := divideFiles(limit, web)
			if sum := ownFiles + d.port + d.web + d.calls + d.pingDescriptors(); sum > limit {
				t.Errorf("of %d descriptors, %d are given away: %+v", limit, sum, d)
			}
			if d.port < 8 || (d.web > 0) != web || d.calls < otherCalls || d.pings < 1 || d.kept < 1 ||
				d.kept > d.pingDescriptors() {
				t.Errorf("of %d descriptors, a part gets too few or too many: %+v", limit, d)
			}
		}
	}
	for limit, want := range map[int]descriptors{
		plentyFiles: {pings: 6986, retries: minRetries, kept: 10_010, held: 10_010},
		32_768:      {pings: 10_240, retries: 10_240, kept: 10_240, held: 22_778},
		65_536:      {pings: 10_240, retries: 10_240, kept: 10_240, held: 55_546}, // as in the systemd unit
	} {
		want.limit = limit
		if d := divideFiles(limit, true); d != want || nonPingFiles-keptConnections+max(d.held, d.pings+d.retries) > limit {
			t.Errorf("a limit of plenty bounds %+v, want %+v", d, want)
		}
	}
	if d := divideFiles(64, false); d.pings < 4 || d.port < 20 {
		t.Errorf("at ulimit -n 64: %+v", d)
	}
}
