// Package base has what the components of a member share: their environment, their limits, the
// errors that they return to the application, and a few questions about the Paxos node.
//
// A component is a package beside this one. It is deterministic: it has no goroutine, lock, clock
// or socket, and reads the time from [Env]. Package member creates the components, and calls them
// from its event loop, one call at a time. docs/contribute/architecture.md shows how they fit
// together.
package base
