// Package twoversions checks a run in which nodes ran different binaries, as during and after a
// rolling upgrade.
//
// Package journalmerge replays every node's steps with the current roles, which cannot reproduce
// the steps of an older binary. But every journal holds the messages that its node received, and
// those suffice to check the properties that all versions must keep:
//
//   - OneValuePerBallot: a ballot proposes one value per slot.
//   - Agreement: a slot decides one proposal.
//   - DecidedChosen: a majority of a slot's voters accepted its decision in one ballot, and later
//     ballots propose nothing else there. So a Scout must also learn the votes of Acceptors that
//     run another version.
//   - ExecutedPrefixesAgree: each state that a node stored or sent is the result of the decisions
//     below its slot.
//
// Journals of the current binary are also replayed, each on its own, by [journalmerge.Alone].
package twoversions
