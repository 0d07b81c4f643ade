#!/bin/sh
# Says what to install, and fails, unless Go is new enough for go.mod.
set -eu
cd "$(dirname "$0")/.."

go=${GO:-go}
needed=$(sed -n 's/^go //p' go.mod)

refuse() {
	echo "are-we-alive needs Go $needed or later, but $1." >&2
	echo "Install it from https://go.dev/dl/, and put its bin directory first in your PATH (docs/install.md#from-source)." >&2
	exit 1
}

installed=$(GOTOOLCHAIN=local $go version 2>/dev/null) || refuse "the command $go is missing"

# If GOTOOLCHAIN allows it, an older Go switches to the version in go.mod. If that fails, Go says why.
used=$($go version) || used=$installed
version=$(echo "$used" | sed 's/^[^0-9]*\([^ ]*\).*/\1/')
oldest=$(printf '%s\n' "$needed" "$version" | sort -V | head -n 1)
[ "$oldest" = "$needed" ] || refuse "$(command -v "$go") is Go $version"
