#!/bin/sh
# Installs the checkers for the agent's web page from npm, for `make system-test`: axe-core
# (accessibility) and vnu-jar (HTML validity). They go to the user's cache directory, whose path
# is printed. No install scripts run.
set -eu

folder="${XDG_CACHE_HOME:-$HOME/.cache}/are-we-alive/npm"
packages="axe-core@4.14.2 vnu-jar@26.10.12"

# Two suites may start this at once.
mkdir -p "$folder"
exec 9>"$folder/lock"
flock 9

if [ "$(cat "$folder/packages" 2>/dev/null)" = "$packages" ]; then
	echo "== All that is needed from npm is in $folder: $packages"
	exit 0
fi
if ! command -v npm >/dev/null; then
	"$(dirname "$0")/install-debian.sh" npm
fi
echo "== Installing from npm, in $folder: $packages"
# shellcheck disable=SC2086 # a list of packages
npm install --prefix "$folder" --ignore-scripts --no-audit --no-fund --no-save --loglevel error $packages
echo "$packages" >"$folder/packages"
