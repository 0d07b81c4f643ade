// Package store keeps awa.db: the node list, the changes that made it, and
// what a voter's Raft log needs, in one bbolt file. This package is for the agent only.
//
// It owns the file: its format, its checks when it is opened, and which writes
// share a transaction. Package awa defines changes; packages consensus and replica decide them. Nothing of bbolt
// leaves this package.
//
// # States
//
// A file is empty (it has a uid and no cluster), or has the list of one cluster in one
// history (Init, Rebase). It has one writer: this agent's own Raft while Meta.Index is not 0,
// and otherwise what other agents send. See writer.go.
//
// # Invariants
//
//   - Changes have the ids 1, 2, 3, … without gaps, and a change never changes again
//     except by Rebase and Restore.
//   - A change, its node, the digest of the list with it and the place in Raft's log are
//     written in one transaction. A batch of changes may share it.
//   - Every method that writes returns once the disk has it. One that fails has written nothing.
//   - Changes, the meta, and the entries and values of Raft have a sum or a digest, which is
//     checked when the file is opened and at each read. A file that fails is refused when it
//     is opened; what a read finds later is reported by Damaged.
//   - An entry of the log whose index is not above Meta.Index has been applied already:
//     deciding it again changes nothing and answers as before.
//
// # What a crash leaves behind
//
// The last transaction, whole or not at all: bbolt writes two meta pages in turns. A disk
// that loses or alters what it said it had written is found by the checks. A file that was being written (a new
// awa.db, a backup, what is set aside) has another name until it is whole.
package store
