// Package membertest has what the tests of a member's components share. Each such test plays N1 in
// a cluster of three, and moves the time by setting Env.Now.
//
// The package imports no component, so that the internal tests of each can use it.
package membertest
