package scenario

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The index of an eventLog must find what a search of all texts finds, also as the log grows.
func TestEventLogFindsTheFirstMatch(t *testing.T) {
	w := worldAfter(t, halfway+"; settle; campaign N2 now; settle")
	var patterns []pattern
	for _, e := range w.sent {
		words := splitWords(messageWords(e))
		for i := range words {
			patterns = append(patterns, newPattern(words[i:i+1]), newPattern(words[:i+1]), newPattern(words[i:]))
		}
	}
	patterns = append(patterns, pattern{"(1,N1)"}, pattern{"c2#1"}, pattern{"y"}, pattern{"Preempted"},
		pattern{}, pattern{"="})

	var log eventLog
	for _, e := range w.sent {
		log.add(messageWords(e))
		for _, p := range patterns {
			require.Equal(t, slices.IndexFunc(log.texts, p.matches), log.find(p), p)
		}
	}
}

func TestExpectationDoesNotReadTheWholeRun(t *testing.T) {
	var log eventLog
	for slot := range 1000 {
		log.add(fmt.Sprintf("N1->N2 Accept slot=%d", slot))
	}
	assert.Len(t, log.candidates("Accept slot=500"), 1)

	repeated := pattern{"Accept", "N2->N1", "slot"}
	log.add("N2->N1 Active")
	require.Negative(t, log.find(repeated))
	assert.Empty(t, log.candidates(strings.Join(repeated, " ")))
}
