// Package intern provides the compact data structures of explicit-state model checking.
//
// A search interns the parts of its states as small numbers, so that a state is a few words:
// [Sets] interns lists of any length, such as sets of messages, and [Codes] lists of one length.
// [Visited] holds the key of each visited state and of its parent, from which a counterexample is
// rebuilt. [Cache] memoizes a function of such numbers.
//
// Only Visited is safe for concurrent use, as far as its methods say so.
package intern
