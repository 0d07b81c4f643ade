// Package store manages awa.db, a bbolt file with the node list, the changes that built it, and a
// voter's Raft log. This package is for the agent only.
//
// It owns the file's format, the checks at Open, and which writes share a transaction. Package awa
// defines changes; packages consensus and replica decide them. No bbolt type appears in the API.
//
// # States
//
// A file is either empty (a uid but no cluster) or has the list of one cluster in one history (Init,
// Rebase). It has one writer: Raft while Meta.Index is not 0, and otherwise Apply, with changes from
// other agents. See writer.go.
//
// # Invariants
//
//   - Changes have the ids 1, 2, 3, … without gaps. Only Rebase and Restore replace or drop a
//     change, and both save it to a file first, unless the list is damaged (see replace).
//   - A change, its node, the new digest and the Raft position are written in one transaction,
//     which a batch of changes may share.
//   - A method that writes returns once the data is on disk. If it fails, it has written nothing.
//   - Changes, the meta bucket, and Raft's entries and values have a checksum or digest, which is
//     verified at Open and on each read. Open refuses a damaged file (see IsPageCheck); Damaged
//     reports damage found later.
//   - A log entry with an index up to Meta.Index is already applied. Deciding it again changes
//     nothing.
//
// # What a dead disk does
//
// Reads and writes fail with the system's error, and the process lives on: see fault.go.
//
// # What a crash leaves behind
//
// The last transaction is either complete or absent, because bbolt alternates between two meta pages.
// The checks detect a disk that lost or altered acknowledged writes. A new file has a temporary name
// until it is complete.
package store
