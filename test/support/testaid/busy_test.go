package testaid

import "testing"

func TestLoadPerCore(t *testing.T) {
	for load, want := range map[string]float64{
		"0.20 1.00 9.00 1/180 4711\n":  1,
		"7.00 1.00 9.00 1/180 4711\n":  3.5,
		"0.20 1.00 9.00 10/180 4711\n": 5,
		"":                             1, // not on Linux
	} {
		if got := loadPerCore(load, 2); got != want {
			t.Errorf("with %q on two cores it is %v, want %v", load, got, want)
		}
	}
}
