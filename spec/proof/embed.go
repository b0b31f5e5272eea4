// Package proof embeds the text of the proved transition system. It is an implementation detail.
package proof

import _ "embed" // for go:embed

// Text is the content of MultiPaxos.proof.
//
//go:embed MultiPaxos.proof
var Text string
