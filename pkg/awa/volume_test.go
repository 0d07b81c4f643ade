package awa

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParseVolumeFaults_readsWhatWasStored(t *testing.T) {
	var all VolumeFaults
	for _, point := range []string{"/", "/srv/a, b", "/srv/a, /b", "/x has no space left"} {
		for kind := range volumeWords {
			all = append(all, NewVolumeFault(point, kind))
		}
	}
	if got := ParseVolumeFaults(all.String()); !slices.Equal(got, all) {
		t.Errorf("got %q, want %q", got, all)
	}
	const cut = "/tmp has no space left, /home has n…"
	if got := ParseVolumeFaults(cut); len(got) != 2 || got.String() != cut {
		t.Errorf("got %q, want the two entries of %q", got, cut)
	}
}

func TestVitals_VolumesOf(t *testing.T) {
	want := VolumeFaults{{Point: "/tmp", Kind: VolumeNoSpace}, {Point: "/home", Kind: VolumeNoInodes}}
	for name, v := range map[string]Vitals{
		"version 0.1.0": {Disks: map[HealthCode]string{FileSystemFull: "/tmp has no space left, /home has no inodes left"}},
		"the words don't count": {Disks: map[HealthCode]string{FileSystemFull: "/tmp and /home are full"},
			Volumes: map[HealthCode]VolumeFaults{FileSystemFull: want}},
	} {
		if got := v.VolumesOf(FileSystemFull); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	own := Vitals{Disks: map[HealthCode]string{DiskFull: "/data has no space left"}}
	if got := own.VolumesOf(DiskFull); got != nil {
		t.Errorf("the agent's own disk has the volumes %q, want none", got)
	}
}

func TestVolumeFaults_Fitting(t *testing.T) {
	var many VolumeFaults
	for i := range 200 {
		many = append(many, NewVolumeFault(fmt.Sprint("/mnt/", i), VolumeLostDisk))
	}
	long := VolumeFaults{NewVolumeFault(strings.Repeat("/long", 800), VolumeReadOnly)}
	for _, all := range []VolumeFaults{many, long} {
		fitting := all.Fitting()
		if err := checkVolumes(map[HealthCode]VolumeFaults{FileSystemFailed: fitting}); err != nil || len(fitting) == 0 {
			t.Errorf("%d of %d faults fit, with the error %v; want some, and no error", len(fitting), len(all), err)
		}
	}
	if checkVolumes(map[HealthCode]VolumeFaults{FileSystemFailed: many}) == nil {
		t.Errorf("an answer with %d faults is accepted, want an error", len(many))
	}
}
