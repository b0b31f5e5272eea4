// Package divergence finds replicas whose states differ although they have applied the same
// commands, and decides when this member is quarantined.
//
// Guarantees: a member is found wrong only on evidence, such as a majority that has computed
// another state independently. It is also quarantined if it repeatedly cannot read a state that
// another member can. A quarantine survives restarts, and ends only when a comparison finds the
// state right. Apart from short bursts, checksums take at most a tenth of a typical member's time.
//
// The rules of a quarantine are these:
//
//   - A state is wrong if a majority has independently computed another state.
//   - Without such a majority, a state is wrong if a command panicked on every member that has that
//     state, but not on some member that has another.
//   - A member is quarantined if it cannot read its state in two comparisons in a row, while
//     another member can. If all members fail, the cause is probably the encoder of the snapshots,
//     so they report the error and keep serving.
//   - The only member of a cluster is quarantined if the code that writes its snapshot has called
//     Halt. With a store, any error quarantines that member, unless the cause is a value that
//     encoding/json cannot encode.
//
// A quarantined member writes no checkpoint until its log reaches 128 MiB. So after a restart, it
// can usually replay the log from a state that was still correct.
//
// The leader may change when a quarantine ends. If most members' processes are suspended during a
// checksum, comparisons can pause for minutes.
//
// The caller must pass on all control entries in log order, and must call [Detector.Save] before
// it acts on a verdict.
package divergence
