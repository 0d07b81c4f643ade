#!/bin/sh
# Runs a Go program like go run, but installs it once in the user's cache directory:
#
#   packaging/go-tool.sh PACKAGE@VERSION ARGUMENT...
#
# go run would ask the module proxy at every call, so a build would need the network.
set -eu

go=${GO:-go}
tool=$1
shift
name=${tool%@*}
name=${name##*/}
directory="${XDG_CACHE_HOME:-$HOME/.cache}/are-we-alive/$name-${tool#*@}-$($go env GOVERSION)"

if ! [ -x "$directory/$name" ]; then
	mkdir -p "$directory"
	unfinished=$(mktemp -d "$directory/unfinished-XXXXXX") # another build may be installing it too
	GOBIN=$unfinished $go install "$tool"
	mv "$unfinished/$name" "$directory/"
	rmdir "$unfinished"
fi
exec "$directory/$name" "$@"
