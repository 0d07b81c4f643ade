package cli

import (
	"testing"
	"time"

	"are-we-alive/pkg/awa"
)

func TestNodeMaintain_offline(t *testing.T) {
	k := newSickKeeper(t)
	k.run("node add shop https://shop.example.test/")
	k.run("node add blog https://blog.example.test/")
	k.run("node maintain --offline --for 2h", "No node is offline", "!under maintenance")

	k.site.Verdict = awa.Unreachable
	k.run("node maintain --offline --for 2h", "No node is offline")

	k.site.Verdict = awa.Offline
	k.run("node maintain blog --for 7d --reason move")
	k.run("node maintain --offline --until-online", "shop is under maintenance until it is back online",
		"!blog", "!sw1", "!a1")
	k.run("node list", "blog .*move")
}

func TestNodeMaintain_offlineRefusals(t *testing.T) {
	k := newSickKeeper(t)
	for flags, want := range map[string]string{
		"sw1 --for 1h":            "--offline can't be combined with names",
		"--label site=b --for 1h": "--offline can't be combined with names",
		"--all --for 1h":          "--offline can't be combined with names",
		"--off":                   "use --off with names",
		"--only raid --for 1h":    "leave out --only or --offline",
		"2h":                      "write --for 2h",
	} {
		k.refuses("node maintain --offline "+flags, want)
	}
}

func TestNodeMaintain_storesItsStart(t *testing.T) {
	k := newSickKeeper(t)
	start := func() string {
		return awa.KeyMaintenanceSince + `": ?"` + time.UnixMilli(k.self.TimeMS).UTC().Format(time.RFC3339)
	}
	first := start()
	k.run("node maintain sw1 --for 2h")
	k.self.TimeMS += time.Hour.Milliseconds()
	k.run("node maintain sw1 --for 2h -o json", first)
	k.self.TimeMS += 3 * time.Hour.Milliseconds()
	k.run("node maintain sw1 --for 2h -o json", start())
	k.run("node maintain sw1 --off -o json", "!"+awa.KeyMaintenanceSince)
	k.run("changes", "!"+awa.KeyMaintenanceSince)
}
