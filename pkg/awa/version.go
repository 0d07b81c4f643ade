package awa

import "runtime/debug"

// VersionOriginal is the Self.Version used for the original Ruby program, whose ping answer has only MacAddr, State
// and Time.
const VersionOriginal = "original"

// Version is the program's version, the same for agent and plugin.
const Version = "0.2.0"

// packagedCommit is set by packaging/build.sh, because the go command would also count untracked files as changes. It is
// what follows the "+" in BuildVersion.
var packagedCommit string

// BuildVersion returns the version that -V prints: "0.2.0+39e6b42" for a commit without the tag of Version, and
// "0.2.0+39e6b42.changed" for a modified tree. It returns Version for a release, and for a build that recorded no commit.
// Agents compare Version, so that builds of one version count as equal.
func BuildVersion() string {
	if packagedCommit != "" {
		return Version + "+" + packagedCommit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Version
	}
	return versionOf(info)
}

// shortCommit is the length of a commit's hash in a version, as in the names of the packages.
const shortCommit = 7

func versionOf(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	commit := settings["vcs.revision"]
	commit = commit[:min(len(commit), shortCommit)]
	switch {
	case commit == "":
		return Version
	case settings["vcs.modified"] == "true":
		return Version + "+" + commit + ".changed"
	case info.Main.Version == "v"+Version: // the go command takes it from the tag
		return Version
	}
	return Version + "+" + commit
}
