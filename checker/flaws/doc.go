// Package flaws is an implementation detail that documents why the protocol needs each of its
// rules. Its tests generate spec/flaws/README.md, which explains the shortest counterexample
// without each rule.
//
// Only the explanations in text_test.go are written by hand. The models come from models.json, the
// overridden operators from their configurations, the rules from the comments of Flaws.tla, and the
// counterexamples from testdata.
package flaws
