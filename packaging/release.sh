#!/bin/sh
# Builds a release in dist/: the packages, the tarballs, a list of each program's libraries
# (a CycloneDX SBOM in JSON), and SHA256SUMS for all of them. The build is reproducible. It
# takes the same environment variables as build.sh, but PACKAGE_ARCHS and TARBALL_TARGETS
# default to all systems. See docs/dev/releases.md for the next steps.
set -eu
cd "$(dirname "$0")/.."

go=${GO:-go}
export GOFLAGS='-trimpath -gcflags=all=-dwarf=false -buildvcs=false'
cyclonedx=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
version=$(sed -n 's/^const Version = "\(.*\)"$/\1/p' pkg/awa/version.go)
programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT

all="linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 freebsd/amd64 freebsd/arm64"
PACKAGE_ARCHS=${PACKAGE_ARCHS:-amd64 arm64 arm} TARBALL_TARGETS=${TARBALL_TARGETS-$all} packaging/build.sh
rm -f dist/*.cdx.json dist/SHA256SUMS
for program in agent:awa-agent check:check_awa; do
	name=${program#*:}
	# The SBOM is read from the binary. All architectures use the same libraries.
	CGO_ENABLED=0 GOOS=linux GOARCH=amd64 $go build -o "$programs/$name" ./"${program%:*}"
	packaging/go-tool.sh $cyclonedx bin -json -std -noserial -notimestamp -version "v$version" \
		-output "dist/$name-$version.cdx.json" "$programs/$name"
done
cd dist
LC_ALL=C sha256sum are-we-alive[-_]* ./*.cdx.json | sed 's|  \./|  |' >SHA256SUMS
cat SHA256SUMS
