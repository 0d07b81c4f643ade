# Targets need only Go and make, unless noted.
GO ?= go
FUZZTIME ?= 1m
SOAK ?= 2m
CHAOS ?= 4m
QUIET ?= 5m
AGENTS ?= 251
SEEDS ?= 500
PACKAGES ?= pkg/awa pkg/diagnosis pkg/report agent/events agent/notify pkg/trust agent/list/store agent/watch agent/list/replica agent/list/consensus

# Use the same flags as the package build, so that each library is compiled only once. Omitting debug information saves
# a sixth of the time. The race detector needs cgo, a C compiler and a full rebuild.
export CGO_ENABLED := 0
export GOFLAGS := $(strip -trimpath -gcflags=all=-dwarf=false $(GOFLAGS))
RACE := $(if $(shell command -v $${CC:-cc}),-race)
RACE_TEST := $(if $(RACE),CGO_ENABLED=1) GOGC=400 GORACE=atexit_sleep_ms=0 $(GO) test $(RACE)

.PHONY: help demo build install uninstall test cluster-test long-test lint race bench manual screenshots simulation system-test fault-test chaos-test hostile-test \
	quiet-test loss-test tools upgrade-test release-test fault-bench cross-build package release package-test fuzz mutate clean

help: ## This list.
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "%-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: build ## A cluster of three agents on this machine, one of which dies; KEEP=1 leaves it running.
	@$(GO) build -o bin/demo ./test/demo
	@bin/demo $(if $(KEEP),--keep) bin

build: bin/awa-agent bin/check_awa ## bin/awa-agent and bin/check_awa.

# The binaries are file targets, so that `sudo make install` after `make build` doesn't need Go.
SOURCES := go.mod go.sum $(shell find agent check pkg -type f ! -name '*_test.go')

bin/awa-agent: $(SOURCES)
	GOGC=400 $(GO) build -ldflags '-s -w' -o $@ ./agent

bin/check_awa: $(SOURCES)
	GOGC=400 $(GO) build -ldflags '-s -w' -o $@ ./check

# Installation directories, each under DESTDIR.
PREFIX ?= /usr/local
bindir ?= $(PREFIX)/bin
datadir ?= $(PREFIX)/share
mandir ?= $(datadir)/man
docdir ?= $(datadir)/doc/are-we-alive
unitdir ?= $(PREFIX)/lib/systemd/system
sysusersdir ?= $(PREFIX)/lib/sysusers.d
FOLDERS = DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' bindir='$(bindir)' datadir='$(datadir)' mandir='$(mandir)' docdir='$(docdir)' \
	unitdir='$(unitdir)' sysusersdir='$(sysusersdir)'

install: build ## Copy the programs, man pages, completions, unit, documents and examples below PREFIX (/usr/local).
	@$(FOLDERS) packaging/install.sh install
	@echo "== Installed below $(DESTDIR)$(PREFIX)"

uninstall: ## Remove what make install copied.
	@$(FOLDERS) packaging/install.sh uninstall

# Most tests wait for elections, sweeps and disks, so run more of them at once than there are cores. go vet is left
# to make lint. GOGC speeds up the compiler.
GO_TEST = GOGC=400 $(GO) test -vet=off -timeout 30m -p 4 -parallel 8

# On a new machine, compiling takes most of make test. So it leaves the packages in CLUSTERS to make cluster-test, and the
# SLOW tests, which need seconds of processor time, to make long-test.
CLUSTERS = ./agent/daemon ./test ./test/causes ./test/support/awatest ./agent/cli ./agent/list/replica ./agent/list/consensus
UNITS = $(filter-out $(CLUSTERS),$(patsubst are-we-alive/%,./%,$(shell $(GO) list ./agent/... ./check ./packaging/... \
	./pkg/... ./test/support/...)))
SIMULATED = TestLab_.*|TestRun_lossyNode.*|TestRandom|TestAssigned_random|TestSimulation.*|TestConfirm_periodicPatternsSettle
EXHAUSTIVE = TestStore_(anyWay|Decide_forgets.*)|TestOpen_damaged_pages|TestDay|TestDraft_Repeated|TestAdvice_commandsParse
LARGE = TestAnsible_LimitsItsWork|TestClient_bounds_bytes|TestMeasure_fullAnswer|TestNotChecked_isOneMessageWithAnEnd
SLOW = $(SIMULATED)|$(EXHAUSTIVE)|$(LARGE)

test: ## The quick tests: two minutes on a new machine, which compiles all libraries first, then one.
	@echo "== Compiling, then testing each package. The first results take a minute on a new machine."
	@$(GO_TEST) -skip '^($(SLOW))$$' $(UNITS)
	@echo "== All quick tests passed. Before a commit: make cluster-test long-test lint race. For all targets: make help"

cluster-test: ## The whole programs, clusters of agents, and the commands of the documents.
	$(GO_TEST) -skip '^($(SLOW))$$' $(CLUSTERS)

# The directories that have one of the SLOW tests outside of a build tag.
WITH_SLOW = $(addprefix ./,$(sort $(dir $(shell \
	grep -rlE --include '*_test.go' '^func ($(SLOW))\W' agent check pkg test | xargs grep -L '^//go:build'))))

long-test: ## Tests on a simulated clock, and others that are too slow for make test.
	$(GO_TEST) -run '^($(SLOW))$$' $(WITH_SLOW)

# The tests that are too slow for the race detector.
HEAVY = TestHTTPDocument|TestPromise_WithKey|TestEdit_longList|$(if $(AWA_TEST_RELEASE),$(EXHAUSTIVE),$(SLOW))

# The race detector makes a cluster ten times as busy, so each process runs one at a time. GORACE turns off the
# one-second wait for remaining goroutines at exit.
race: ## Whole agents and the most concurrent packages, with the race detector.
	@[ -n "$(RACE)" ] || echo "== NO C COMPILER: the tests run without the race detector"
	@[ -n "$(RACE)" ] || [ -z "$$AWA_TEST_NO_SKIP" ]
	AWA_TEST_SEEDS=2 $(RACE_TEST) -vet=off -timeout 30m -p 2 -parallel 1 -skip '^($(HEAVY))$$' \
		$(if $(AWA_TEST_RELEASE),./...,$(addprefix ./agent/,daemon list/consensus watch probe events checks) ./test/support/awatest)

# The tests that only make release-test runs.
RELEASE_ONLY = $(if $(AWA_TEST_RELEASE),,TestRelease_.*|TestPage_scenes)

# Packages with long cluster tests or network namespace tests behind the "system" build tag.
LONG = test/support/awatest agent/daemon agent/probe/echo agent/list/replica

# The tests in the given directories that the targets above run: those without the "system" build tag.
QUICK = $(shell grep -L '^//go:build system' $(addsuffix /*_test.go,$(1)) | \
	xargs sed -n 's/^func \(Test[A-Za-z_]*\)(t \*testing.T) {/\1/p' | paste -s -d '|')

tools: ## Install the programs that system-test and package-test run (root).
	test/install-debian.sh
	test/install-debian.sh debootstrap systemd-container lintian rpm rpmlint cpio shellcheck
	test/install-npm.sh

system-test: tools ## Tests with programs from Debian, and long ones of whole clusters (root).
	$(GO) test -vet=off -tags system -timeout 20m -count 1 -parallel 5 -v -skip '^($(RELEASE_ONLY)|TestScreenshots|$(call QUICK,test))$$' ./test
	$(GO) test -vet=off -tags system -timeout 20m -count 1 -parallel 2 -skip '^($(call QUICK,$(LONG)))$$' $(addprefix ./,$(LONG))
	$(GO) test -vet=off ./test/bench ./test/mutate

screenshots: ## The pictures of the README, again, from a real cluster (root).
	test/install-debian.sh chromium fonts-dejavu-core fonts-inter tmux
	AWA_TEST_PICTURES=$(CURDIR)/docs/pictures $(GO) test -vet=off -tags system -count 1 -run '^TestScreenshots$$' ./test

fault-test: ## Agents on five hosts of their own, which are broken in every way; then a soak of SOAK (2m) (root).
	test/install-debian.sh iproute2 iptables nftables
	AWA_TEST_SOAK=$(SOAK) $(GO) test -vet=off -tags system -timeout 60m -count 1 -parallel 8 -v -skip '^Test(Chaos|ChaosGrowth|ChaosLoad|Detection|Failover|Quiet)$$' ./test/faults

fault-bench: ## How soon a death is noticed, beside Serf, and how soon a leader is replaced (root).
	test/install-debian.sh iproute2 iptables serf
	$(GO) test -vet=off -tags system -count 1 -v -run '^Test(Detection|Failover)$$' ./test/faults

chaos-test: ## Random faults in a cluster of five, and old snapshots in one that grows and shrinks, for CHAOS (4m) (root).
	test/install-debian.sh iproute2 iptables strace
	AWA_TEST_CHAOS=$(CHAOS) $(GO) test -vet=off -tags system -timeout 0 -count 1 -v -run '^TestChaosLoad$$' ./test/faults
	AWA_TEST_CHAOS=$(CHAOS) $(GO) test -vet=off -tags system -timeout 0 -count 1 -parallel 2 -v -run '^TestChaos(Growth)?$$' ./test/faults

quiet-test: ## Seven agents watch sshd, ufw and MariaDB unnoticed for QUIET (5m); then the servers die (root).
	test/install-servers.sh
	AWA_TEST_QUIET=$(QUIET) $(GO) test -vet=off -tags system -timeout 0 -count 1 -v -run '^TestQuiet$$' ./test/faults

loss-test: ## Packet loss with default settings, and half an hour of other faults that must not look like it (root).
	test/install-debian.sh iproute2 iptables nftables
	AWA_TEST_REAL_INTERVAL=1 AWA_TEST_NO_LOSS=30m $(GO) test -vet=off -tags system -timeout 0 -count 1 -parallel 13 -v \
		-run '^Test(Loss|Loss_half|NoLoss)$$' ./test/faults

hostile-test: ## Strangers, check keys and scarce resources against whole agents.
	$(GO) test -vet=off -tags system -timeout 20m -count 1 -v \
		$(if $(AWA_TEST_RELEASE),,-skip '^Test(FullList|LongList|Leak_requests)$$/^(labels|plain)$$') ./test/hostile

upgrade-test: ## What was released: its data opens, its clusters are upgraded, programs written for it still compile.
	$(GO) test -vet=off -tags system -count 1 ./test/compat
	$(GO) test -vet=off -tags system -timeout 20m -count 1 -parallel 4 -v ./test/upgrade

cross-build: ## Both programs compile for macOS and FreeBSD too.
	GOOS=darwin $(GO) build ./agent ./check
	GOOS=freebsd $(GO) build ./agent ./check

simulation: ## On a simulated clock: the watchers of AGENTS agents (1 GB for 200; WATCHERS are whole), SEEDS outages, 100 days of loss.
	AWA_TEST_DAYS=100 $(GO) test -timeout 0 -count 1 -v -run '^TestSimulation' ./agent/loss
	AWA_TEST_SEEDS=$(SEEDS) $(GO) test -timeout 0 -count 1 -run '^TestRandom$$' ./agent/notify
	AWA_TEST_SEEDS=$(SEEDS) $(GO) test -timeout 0 -count 1 -run '^TestAssigned_random$$' ./agent/watch
	AWA_TEST_AGENTS=$(AGENTS) AWA_TEST_WATCHERS=$(WATCHERS) $(GO) test -tags simulation -timeout 0 -count 1 -v -run '^TestSimulation$$' ./agent/watch

package: ## A .deb and an .rpm each for amd64 and arm64, in dist/.
	packaging/build.sh

release: ## The packages, a tarball for each of TARBALL_TARGETS, SHA256SUMS and the SBOMs, in dist/.
	packaging/release.sh

package-test: tools ## The packages in the hands of Debian, systemd, lintian, rpm and rpmlint (root).
	$(GO) test -vet=off -tags system -timeout 30m -count 1 -parallel 4 -v -skip '^$(RELEASE_ONLY)$$' ./test/packages

release-test: export AWA_TEST_RELEASE = 1
release-test: ## After .ci/run, before a release: arm64, reproducible builds, repositories, Ansible, long runs; two hours (root).
	test/install-debian.sh qemu-user-static reprepro createrepo-c gnupg ansible-core
	$(MAKE) race upgrade-test hostile-test package-test system-test cross-build simulation fault-bench fault-test \
		quiet-test loss-test chaos-test CHAOS=30m

fuzz: ## Every fuzz test for FUZZTIME (1m).
	@set -e; for package in $$($(GO) list ./...); do \
		for name in $$($(GO) test -list '^Fuzz' $$package | grep '^Fuzz' || true); do \
			echo "== $$package $$name"; \
			$(GO) test -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$package; \
		done; \
	done

mutate: ## Change one operator after the other in PACKAGES, and list what no test notices; hours.
	nice -n 19 $(GO) run ./test/mutate $(PACKAGES)

lint: ## gofmt, go vet, staticcheck.
	@unformatted=$$(gofmt -l .); [ -z "$$unformatted" ] || { echo "gofmt wants: $$unformatted"; exit 1; }
	GOGC=400 $(GO) vet -tags system,simulation ./...
	GOGC=400 $(GO) tool staticcheck -tags system,simulation ./...

manual: ## The man pages, the shells' completions and the help texts of the tests, again from the flags of the programs.
	$(GO) test -count 1 -run '^(TestManual|TestHelp_golden|TestGolden)$$/(help|usage)' ./agent/cli ./check -update

bench: build ## Speed beside yardsticks and the release bbdfedb; half an hour.
	$(GO) run ./test/bench

clean: ## Remove what was built.
	rm -rf bin dist
