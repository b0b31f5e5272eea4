package triage

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/trace"
)

// This file keeps old confirmations valid. A confirmation is a file beside a regression test's
// saved run. It holds the digest of the run's trace, and says that the user has checked that the
// run still finds its bug (see CheckRegression). The digest covers the trace's header, so it
// changes with the version of the trace even if the run does not.

// firstConfirmedVersion is the oldest version of the trace for which a confirmation can exist.
const firstConfirmedVersion = 14

// isEarlierDigest reports whether confirmed is the digest that the rerun's trace would have had
// under an earlier version of the trace format.
func isEarlierDigest(confirmed string, rerun *savedrun.File) bool {
	var whole strings.Builder // rerun.Trace may be truncated
	if _, err := rerun.Run.Do(&whole); err != nil {
		return false
	}
	for version := firstConfirmedVersion; version < trace.Version; version++ {
		if digestAs(version, whole.String()) == confirmed {
			return true
		}
	}
	return false
}

// digestAs returns the digest that a current trace would have with another version in its header.
func digestAs(version int, text string) string {
	field := func(version int) string { return fmt.Sprintf(`"version":%d,`, version) }
	sum := sha256.Sum256([]byte(strings.Replace(text, field(trace.Version), field(version), 1)))
	return hex.EncodeToString(sum[:])[:digestLength]
}
