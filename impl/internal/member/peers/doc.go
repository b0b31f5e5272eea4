// Package peers pings the other members, and knows which of them are alive, how fast they are and
// what they have stored.
//
// Guarantee: all that it reports is dated by when the ping was sent, not by when the response
// arrived. A delayed response therefore never passes for a recent one.
//
// The caller must pass on the responses, and call [Monitor.Tick] in each turn. It responds to the
// peers' pings itself, because that needs the state of other components.
package peers
