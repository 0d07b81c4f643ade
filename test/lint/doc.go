//go:build lint

// Package lint holds the rules about words and imports. Run it with `make lint`.
package lint
