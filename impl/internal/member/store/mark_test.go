package store

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var sampleMark = Mark{Disk: 0xabc, Number: 2, Commits: 3, Slot: 300, State: paxos.State{
	Machine:  "head",
	Sessions: paxos.Sessions{{ClientID: 7, Seq: 8, Slot: 299, Output: "output"}},
	Voters:   paxos.Voters{{Address: 1, Disk: 0xabc}},
}}

// Marks are stored in users' databases, so these bytes must stay readable.
const sampleMarkHex = "a77a03ed01bc150203ac02320468656164010708ab02066f75747075740101bc1500"

func TestMarkHasAStableFormat(t *testing.T) {
	require.Equal(t, sampleMarkHex, hex.EncodeToString([]byte(sampleMark.Encode())))
	mark, err := DecodeMark(sampleMark.Encode())
	require.NoError(t, err)
	require.Equal(t, sampleMark, mark)
}

func TestDamagedMarkIsRejected(t *testing.T) {
	text := sampleMark.Encode()
	for i := range len(text) {
		_, err := DecodeMark(text[:i])
		require.Error(t, err)

		flipped := []byte(text)
		flipped[i] ^= 1
		_, err = DecodeMark(string(flipped))
		require.ErrorContains(t, err, "corrupt")
	}
}

func TestOnlyReferencesAreReferred(t *testing.T) {
	number, ok := Referred(Reference(12))
	require.True(t, ok)
	require.EqualValues(t, 12, number)
	for _, snapshot := range []string{"", "\x01state", "\x00state 1 2 00000003", Reference(0), Reference(1) + "x"} {
		_, ok := Referred(snapshot)
		require.False(t, ok, "%q", snapshot)
	}
}
