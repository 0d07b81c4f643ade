package service

import (
	"os"
	"runtime"
	"testing"
)

// The test isn't parallel, because it changes the processors of the whole process.
func TestLimitProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	usual := runtime.GOMAXPROCS(0)
	for name, test := range map[string]struct {
		variable                string
		before, limited, lifted int
	}{
		"many processors": {before: 64, limited: 4, lifted: usual},
		"few processors":  {before: 3, limited: 3, lifted: 3},
		"the variable":    {variable: "64", before: 64, limited: 64, lifted: 64},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("GOMAXPROCS", test.variable)
			runtime.GOMAXPROCS(test.before)
			onListSize := limitProcessors()
			onListSize(250)
			if got := runtime.GOMAXPROCS(0); got != test.limited {
				t.Errorf("with 250 nodes, GOMAXPROCS is %d, want %d", got, test.limited)
			}
			if got := os.Getenv("GOMAXPROCS"); got != test.variable {
				t.Errorf("scripts inherit GOMAXPROCS=%s, want %q", got, test.variable)
			}
			onListSize(251)
			onListSize(250)
			if got := runtime.GOMAXPROCS(0); got != test.lifted {
				t.Errorf("once the list had 251 nodes, GOMAXPROCS is %d, want %d", got, test.lifted)
			}
		})
	}
}
