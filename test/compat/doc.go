// Package compat tests what third-party programs rely on. It has a small client for each public
// package, and compares the exported names with the released ones.
package compat
