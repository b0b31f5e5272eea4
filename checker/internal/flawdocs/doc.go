// Package flawdocs documents why the protocol needs each of its rules. Its tests generate
// spec/flaws/README.md, which links to the shortest counterexample without each rule.
//
// The prose of that page is in text_test.go. The models come from models.json, the overridden
// operators from their configurations, the rules from the comments of Flaws.tla, and the
// counterexamples from testdata.
package flawdocs
