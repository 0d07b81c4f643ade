#!/bin/sh
# Usage: check-tag.sh REF, such as refs/tags/v1.2.3
#
# Says what to do, and fails, unless REF is the tag of the version in the source. For any other tag, build.sh puts ~git
# into the file names. GitHub renames such files, and SHA256SUMS then doesn't match them.
set -eu
cd "$(dirname "$0")/.."

ref=${1:-}
version=$(sed -n 's/^const Version = "\(.*\)"$/\1/p' pkg/awa/version.go)

case $ref in
"refs/tags/v$version")
	exit 0
	;;
refs/tags/*)
	echo "The tag ${ref#refs/tags/} differs from the version $version in pkg/awa/version.go:" \
		"delete the tag, then push v$version or change the version." >&2
	;;
*)
	echo "\"$ref\" is not a tag: to publish a release, push the tag v$version." >&2
	;;
esac
exit 1
