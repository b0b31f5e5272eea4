// Package divergence finds replicas whose states differ although they have applied the same
// commands, and decides when this member is quarantined.
//
// Guarantees: a member is found wrong only on evidence, such as a majority that has computed
// another state independently. It is also quarantined if it repeatedly cannot read a state that
// another member can. A quarantine survives restarts, and ends only when a comparison finds the
// state right. Apart from short bursts, checksums take at most a tenth of a typical member's time.
//
// The caller must pass on all control entries in log order, and must call [Detector.Save] before
// it acts on a verdict.
package divergence
