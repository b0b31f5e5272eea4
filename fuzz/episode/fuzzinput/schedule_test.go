package fuzzinput

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/internal/testutil/testenv"
)

func scheduleOf(t *testing.T, input string) runs.Run { return outcomeOf(t, []byte(input)).Run }

// A character that had a meaning by default could not become a move later.
func TestMistakesAreRefused(t *testing.T) {
	for input, want := range map[string]string{
		"MOVES":            "such as 3b00",
		"moves3b00 b":      "must start with MOVES",
		" MOVES3b00 b":     "must start with MOVES",
		"MOVES0b00":        "1 to 7 nodes",
		"MOVES8b00":        "1 to 7 nodes",
		"MOVES3z00":        "a variant",
		"MOVES3b0A":        "lower-case",
		"MOVES3b+1":        "two digits",
		"MOVES3b00 b 8e":   `"8" is no move, after " b "`,
		"MOVES3b00 b M":    `"M" is no move`,
		"MOVES3b00 b $ 1c": "no move may follow",
		"MOVES3b00 b \xff": `"\xff" is no move`,
		"MOVES3b00 WALK":   `"W" is no move`,

		"MOVES3b00" + strings.Repeat("e", episode.MaxMoves+1): "the limit is 200",
	} {
		_, err := Decode([]byte(input))
		assert.ErrorContains(t, err, want, input)
	}
}

func TestSpacesMeanNothing(t *testing.T) {
	assert.Equal(t, scheduleOf(t, "MOVES3b00b2e.").Acts, scheduleOf(t, "MOVES3b00 b 2 e  . ").Acts)
}

// Users store schedules. Only a change of the protocol may change the checksum.
func TestClustersKeepTheirRuns(t *testing.T) {
	var text string
	for _, cluster := range []string{"3b00", "1b01", "2k00", "3kzz", "4l7a", "3l00", "5p0b", "3e0c", "7b10"} {
		s := scheduleOf(t, "MOVES"+cluster+" b 1c , 2e .")
		assert.EqualValues(t, cluster[0]-'0', s.Nodes)
		text += fmt.Sprintln(s.Machine, s.Shape.Alpha, s.CatchupWindow, s.AskAhead, s.ProbeEndless, s.Acts)
	}
	testenv.Compatibility(t)
	assert.Equal(t, "4ba65138", fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text))))
}
