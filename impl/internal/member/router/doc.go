// Package router takes commands to the leader, and their results back to the clients.
//
// Guarantees: a command is repeated until it has a response or is canceled, always under the same
// session and sequence number, so that it is applied once. It is repeated only if it is known to be
// lost, or its route has changed. The pending commands of this member, and those held for each
// peer, stay within Limits.Queue. A surplus of commands waits here, mostly at the leader; see
// package admission.
//
// The caller says who leads ([Router.Redirect]). If that is this member, it takes the commands with
// [Router.TakeBatch], and passes their results to [Router.Complete]. Otherwise the router chooses
// the next hop: the leader or, if that cannot be reached, any member that can reach it.
package router
