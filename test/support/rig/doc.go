// Package rig has what the tests of the whole programs share: agents that take command lines, clusters of them, a
// host of the test's own, and the files of the repository. Its paths are relative to a directory directly below test.
package rig
