# See docs/dev/releases.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write

jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - run: packaging/check-tag.sh "$GITHUB_REF"
      # go.mod names the oldest patch that works. A release gets the newest, with its security fixes.
      - id: go
        run: sed -En 's/^go ([0-9]+\.[0-9]+).*/version=\1.x/p' go.mod >>"$GITHUB_OUTPUT"
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ steps.go.outputs.version }}
          check-latest: true
          cache: false
      - run: make vulncheck
      - run: make release
        env:
          PACKAGE_MAINTAINER: ${{ vars.PACKAGE_MAINTAINER }}
      - run: >-
          gh release create "$GITHUB_REF_NAME" --verify-tag
          --notes "CHANGELOG.md lists the changes. Built with $(go env GOVERSION)." dist/*
        env:
          GH_TOKEN: ${{ github.token }}
