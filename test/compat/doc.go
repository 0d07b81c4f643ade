// Package compat builds the Go example in CONTRIBUTING.md as another module, and runs it.
package compat
