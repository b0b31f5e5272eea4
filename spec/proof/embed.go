// Package proof embeds the text of the proved transition system.
package proof

import _ "embed" // for go:embed

// Text is the content of MultiPaxos.proof.
//
//go:embed MultiPaxos.proof
var Text string
