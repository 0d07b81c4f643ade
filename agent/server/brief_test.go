package server

import (
	"reflect"
	"testing"

	"are-we-alive/pkg/api"
	"are-we-alive/pkg/awa"
	"are-we-alive/test/support/testaid"
)

// A client that asks for a brief status gets the same status, except for the shortened answers to the pings.
func TestHandler_briefStatus(t *testing.T) {
	addr, _ := serve(t, newFake(t), nil)
	status := func(cfg api.ClientConfig) awa.ClusterStatus {
		client := api.NewClient(cfg)
		defer client.Close()
		st, err := client.ClusterStatus(t.Context(), addr, false)
		testaid.NoError(t, err)
		return st
	}
	want := status(api.ClientConfig{})
	got := status(api.ClientConfig{BriefStatus: true})
	if reflect.DeepEqual(got, want) {
		t.Fatal("the brief status is not shorter")
	}
	for _, n := range want.Nodes {
		if s := n.Self; s != nil {
			*s = awa.Self{Name: s.Name, UID: s.UID, Started: s.Started, Booted: s.Booted, Version: s.Version, Sees: s.Sees,
				Unwatched: s.Unwatched}
		}
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
