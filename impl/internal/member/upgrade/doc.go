// Package upgrade switches all members to a later version of the state machine, or of the session
// protocol, at one slot.
//
// Guarantee: a version is proposed only after every current member has said, through the log, that
// its binary supports it.
//
// The caller must pass on all control entries in log order.
package upgrade
