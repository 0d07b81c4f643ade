# Targets need only Go and make, unless noted.
GO ?= go
FUZZTIME ?= 1m
SOAK ?= 2m
CHAOS ?= 4m
QUIET ?= 5m
AGENTS ?= 251
SEEDS ?= 500

# Use the same flags as the package build, so that each library is compiled only once. Omitting debug information saves
# a sixth of the time. The race detector needs cgo, a C compiler and a full rebuild.
export CGO_ENABLED := 0
export GOFLAGS := $(strip -trimpath -gcflags=all=-dwarf=false $(GOFLAGS))
RACE := $(if $(shell command -v $${CC:-cc}),-race)

# In a source archive, Go would record the commit of any repository that surrounds it.
ifeq ($(wildcard .git),)
GOFLAGS += -buildvcs=false
endif

GO_TARGETS = demo test test-all lint race slow-race manual package bench system-test package-test site-test hostile-test \
	upgrade-test fault-test chaos-test quiet-test loss-test timing-test simulation release-test vulncheck release fuzz
NEED_GO = GO='$(GO)' packaging/need-go.sh

.PHONY: help need-go build install uninstall clean $(GO_TARGETS)

help:
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "%-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
	@echo "docs/dev/tests.md describes the larger suites."

$(GO_TARGETS): need-go

need-go:
	@$(NEED_GO)

demo: build ## A cluster of three agents on this machine, one of which dies; KEEP=1 leaves it running.
	@$(GO) build -o bin/demo ./test/demo
	@bin/demo $(if $(KEEP),--keep) bin

build: bin/awa-agent bin/check_awa ## bin/awa-agent and bin/check_awa.

# The binaries are file targets, so that `sudo make install` after `make build` doesn't need Go.
SOURCES := go.mod go.sum $(shell find agent check pkg -type f ! -name '*_test.go')

bin/awa-agent: $(SOURCES)
	@$(NEED_GO)
	GOGC=400 $(GO) build -ldflags '-s -w' -o $@ ./agent

bin/check_awa: $(SOURCES)
	@$(NEED_GO)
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

install: build ## Copy the programs, documents and unit below PREFIX (/usr/local); make uninstall removes them.
	@$(FOLDERS) packaging/install.sh install
	@echo "== Installed below $(DESTDIR)$(PREFIX)"

uninstall:
	@$(FOLDERS) packaging/install.sh uninstall

# docs/dev/tests.md says what puts a test into a suite. go vet is left to make lint.
# GOGC speeds up the compiler. Results aren't cached, because Go doesn't know that tests build and run the programs.
# The agents of a test inherit GOGC, so the suites that watch their memory and timing go without it.
SYSTEM_TEST = $(GO) test -vet=off -count 1
GO_TEST = GOGC=400 $(SYSTEM_TEST)

# Most tests wait for elections, sweeps and disks, so run more of them at once than there are cores.
# The tests that run the programs share one build of them. They wait the longest, so ./test goes first.
test: build ## The quick tests of every package, with a real cluster: about three times as long as a first make build.
	@echo "== Compiling and testing each package."
	AWA_TEST_BIN="$${AWA_TEST_BIN:-$$PWD/bin}" $(GO_TEST) -p 4 -parallel 8 -short $(or $(DIRS),./test/... ./...)
	@echo "== All quick tests passed. Before a commit: make test-all lint race"

test-all: ## The slow tests too.
	$(GO_TEST) -p 4 -parallel 8 -timeout 30m $(or $(DIRS),./...)

ALL_TAGS = system,simulation,lint,chaos,quiet,loss,timing,site

lint: ## gofmt, go vet, staticcheck, and the rules about words and imports.
	@unformatted=$$(gofmt -l .); [ -z "$$unformatted" ] || { echo "gofmt wants: $$unformatted"; exit 1; }
	$(GO_TEST) -tags lint ./test/lint
	GOGC=400 $(GO) vet -tags $(ALL_TAGS) ./...
	for tag in chaos quiet loss timing; do $(GO) vet -tags system,only,$$tag ./test/faults || exit; done
	GOGC=400 $(GO) tool staticcheck -tags $(ALL_TAGS) ./...

# The race detector makes a cluster ten times as busy, so each process runs one at a time. GORACE turns off the
# one-second wait for remaining goroutines at exit. Whole agents run their slow tests too, except those tagged !race.
RACE_TEST = $(if $(RACE),CGO_ENABLED=1) GORACE=atexit_sleep_ms=0 AWA_TEST_SEEDS=2 $(GO_TEST) $(RACE) -p 2 -parallel 1

# The race detector itself can crash if two threads run the timers of one simulated clock (go.dev/issue/78156). It finds
# races on one processor too.
SERIAL_RACE_TEST = $(RACE_TEST) -cpu 1

# All stories of the notifier run the same goroutines, so race plays a sample of them, and slow-race all.
race: ## Whole agents and the most concurrent packages, with the race detector.
	@[ -n "$(RACE)" ] || echo "== NO C COMPILER: the tests run without the race detector"
	@[ -n "$(RACE)" ] || [ -z "$$AWA_TEST_NO_SKIP" ]
	$(RACE_TEST) -timeout 30m ./agent/daemon ./agent/list/consensus ./test/support/awatest
	$(SERIAL_RACE_TEST) -timeout 30m -short \
		$(or $(DIRS),$(addprefix ./agent/,watch list/replica probe events checks) ./pkg/api)
	AWA_TEST_ONE_IN=7 $(SERIAL_RACE_TEST) -short ./agent/notify

slow-race:
	$(SERIAL_RACE_TEST) -timeout 0 $(addprefix ./agent/,cli watch notify list/replica) ./test/support/sim

# The documents come first, because the man pages take sections from them.
manual: ## The man pages, completions, golden files and quoted alarms, again from the programs.
	$(GO_TEST) -short ./pkg/report -run TestReference -update
	$(GO_TEST) -short ./test/documents -update
	$(GO_TEST) ./test/causes -update
	$(GO_TEST) ./test/commands -run 'Transcript|golden|Command_wrong' -update
	$(GO_TEST) -short ./agent/cli ./check ./pkg/diagnosis ./pkg/report -update

package: ## A .deb and an .rpm each for amd64 and arm64, in dist/.
	packaging/build.sh

bench: build ## Measure speed, memory and traffic; takes an hour.
	$(GO) run ./test/bench

# -v shows skipped tests, but scatters the output of a failed test among that of all others.
SHOW_SKIPS = $(if $(AWA_TEST_NO_SKIP),,-v)

SYSTEM_DIRS = $(addprefix ./test/,monitoring causes events screens install terminal inventory original) ./agent/probe/echo

system-test:
	test/install-debian.sh
	test/install-npm.sh
	$(SYSTEM_TEST) -tags system -timeout 30m -p 2 -parallel 3 $(SHOW_SKIPS) $(SYSTEM_DIRS)

hostile-test:
	$(SYSTEM_TEST) -tags system -timeout 20m $(SHOW_SKIPS) ./test/hostile

PACKAGE_TOOLS = debootstrap systemd-container lintian rpm rpmlint cpio shellcheck iproute2 nftables e2fsprogs

package-test:
	test/install-debian.sh
	test/install-debian.sh $(PACKAGE_TOOLS)
	$(SYSTEM_TEST) -tags system -timeout 60m -parallel 4 $(SHOW_SKIPS) ./test/packages

# The sites share the booted systems of package-test, which plays the pair too. SITE=NAME plays one.
site-test:
	test/install-debian.sh $(PACKAGE_TOOLS) ansible-core
	$(SYSTEM_TEST) -tags system,site -timeout 60m -parallel 2 -v -run '^TestSite_$(SITE)' ./test/packages

upgrade-test:
	$(SYSTEM_TEST) -tags system -timeout 40m -p 1 -parallel 4 $(SHOW_SKIPS) ./test/compat ./test/upgrade

fault-test:
	test/install-debian.sh btrfs-progs e2fsprogs iproute2 iptables nftables xfsprogs
	$(SYSTEM_TEST) -tags system -timeout 60m -parallel 8 $(SHOW_SKIPS) ./test/faults -duration $(SOAK)

chaos-test:
	test/install-debian.sh iproute2 iptables strace
	$(SYSTEM_TEST) -tags system,only,chaos -timeout 0 -parallel 2 -v ./test/faults -duration $(CHAOS)

quiet-test:
	test/install-servers.sh
	$(SYSTEM_TEST) -tags system,only,quiet -timeout 0 -v ./test/faults -duration $(QUIET)

loss-test:
	test/install-debian.sh iproute2 iptables nftables
	$(SYSTEM_TEST) -tags system,only,loss -timeout 0 -parallel 13 -v ./test/faults -duration 30m -real-interval

timing-test:
	test/install-debian.sh iproute2 iptables serf
	$(SYSTEM_TEST) -tags system,only,timing -v ./test/faults

simulation: SEED := $(shell od -An -N3 -tu4 /dev/urandom | tr -d ' ')
simulation:
	@echo "== The first seed is $(SEED). To repeat this run: make simulation SEED=$(SEED)"
	AWA_TEST_SEED=$(SEED) AWA_TEST_SEEDS=$(SEEDS) $(GO_TEST) -timeout 0 -v ./test/support/sim -every-story
	AWA_TEST_SEEDS=100 $(GO_TEST) -timeout 0 -v ./agent/loss
	AWA_TEST_SEEDS=$(SEEDS) AWA_TEST_AGENTS=$(AGENTS) AWA_TEST_WATCHERS=$(WATCHERS) \
		$(GO_TEST) -tags simulation -timeout 0 -v ./agent/watch

# A failed suite doesn't stop the later ones, because a second run takes hours.
release-test: export AWA_TEST_RELEASE = 1
release-test:
	test/install-debian.sh qemu-user-static reprepro createrepo-c gnupg
	test/install-debian.sh qemu-system-x86 cpio kmod xz-utils
	test/install-debian.sh icingadb icingadb-web mariadb-server redis-server php-cli php-curl php-intl php-mbstring php-mysql
	test/install-ansible.sh
	GOOS=darwin $(GO) build ./agent ./check
	GOOS=freebsd $(GO) build ./agent ./check
	$(MAKE) -k race slow-race timing-test upgrade-test hostile-test package-test site-test system-test simulation \
		fault-test quiet-test loss-test chaos-test DIRS=./... CHAOS=30m

# Fails if the programs call code with a known vulnerability, in a library or in the installed Go. Needs the Internet.
vulncheck:
	packaging/go-tool.sh golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./agent ./check

# The packages, a tarball for each of TARBALL_TARGETS, SHA256SUMS and the SBOMs, in dist/.
release:
	packaging/release.sh

fuzz:
	@set -e; for package in $$($(GO) list ./...); do \
		for name in $$($(GO) test -list '^Fuzz' $$package | grep '^Fuzz' || true); do \
			echo "== $$package $$name"; \
			$(GO) test -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$package; \
		done; \
	done

clean:
	rm -rf bin dist
