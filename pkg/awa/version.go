package awa

// VersionOriginal is the Self.Version used for the original Ruby program, whose ping answer has only MacAddr, State
// and Time.
const VersionOriginal = "original"

// Version is the program's version, the same for agent and plugin.
const Version = "0.1.0"
