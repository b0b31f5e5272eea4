// Package proof embeds the proved transition system, so that the trace validator can execute it
// outside a checkout. It is an implementation detail.
package proof

import _ "embed" // for go:embed

// Text is the content of MultiPaxos.proof.
//
//go:embed MultiPaxos.proof
var Text string
