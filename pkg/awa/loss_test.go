package awa_test

import (
	"math/rand/v2"
	"testing"

	"are-we-alive/pkg/awa"
)

func TestSamples_matchASlice(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var samples awa.Samples
	var truth []bool
	for range 400 {
		lost := random.IntN(3) == 0
		samples = samples.Add(lost)
		truth = append(truth, lost)
		n := random.IntN(2 * awa.MaxSamples)
		newest := truth[max(len(truth)-min(n, awa.MaxSamples), 0):]
		want := 0
		for _, lost := range newest {
			if lost {
				want++
			}
		}
		got := samples.Newest(n)
		if got.Len() != len(newest) || got.Lost() != want {
			t.Fatalf("the newest %d of %v have %d lost of %d, want %d of %d", n, samples, got.Lost(), got.Len(), want, len(newest))
		}
		var parsed awa.Samples
		if err := parsed.UnmarshalText([]byte(got.String())); err != nil || parsed != got {
			t.Fatalf("%v is read as %v, error %v", got, parsed, err)
		}
	}
}

func TestSamples_refuseInvalidText(t *testing.T) {
	for _, text := range []string{"", "-1", "121", "3:8", "5:x", "5:-1", "120:1000000000000000000000000000000", "1:1:1"} {
		var s awa.Samples
		if err := s.UnmarshalText([]byte(text)); err == nil {
			t.Errorf("%q is read as %v, want an error", text, s)
		}
	}
}
