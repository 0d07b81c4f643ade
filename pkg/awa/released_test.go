package awa

import (
	"errors"
	"testing"
	"time"
)

func TestNextID(t *testing.T) {
	l := NewList()
	d := l.Draft()
	create := Edit{Action: Create, Data: []byte(`{"name":"n1","host":"h","port":"1"}`)}
	if _, _, err := d.Decide(create, 1, 1); err != nil {
		t.Fatal(err)
	}
	if l.NextID() != 1 || d.NextID() != 2 {
		t.Errorf("after a drafted CREATE, NextID is %d for the list and %d for the draft, want 1 and 2",
			l.NextID(), d.NextID())
	}
}

func TestEdit_Stamp(t *testing.T) {
	at := time.Date(2026, 11, 23, 18, 0, 0, 0, time.FixedZone("", 3600))
	for data, want := range map[string]string{
		`{"id":1}`:                     `{"by":"me","at":"2026-11-23T17:00:00Z","id":1}`,
		`{"id":1,"by":"you","at":"x"}`: `{"by":"you","at":"x","id":1}`,
		`{}`:                           `{"by":"me","at":"2026-11-23T17:00:00Z"}`,
	} {
		e := Edit{Action: Delete, Data: []byte(data)}
		if err := e.Stamp("me", at); err != nil || string(e.Data) != want {
			t.Errorf("Stamp of %s = %s, %v, want %s", data, e.Data, err, want)
		}
	}
	if err := (&Edit{Data: []byte(`[]`)}).Stamp("me", at); !errors.Is(err, ErrBadInput) {
		t.Errorf("Stamp of [] = %v, want ErrBadInput", err)
	}
}
