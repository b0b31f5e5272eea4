// Package reads holds queries, backups and administrative requests until the local state is recent
// enough for them.
//
// Guarantee: a reader is released only once the state has every command that was acknowledged
// before it arrived, or before the age that it accepts.
//
// The caller starts the quorum reads that the [Queue] asks for, reports when they complete, and
// passes the released readers to package apply.
package reads
