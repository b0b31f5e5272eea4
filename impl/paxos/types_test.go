package paxos

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Ballots are totally ordered, by number first, and NullBallot is below all others.
func TestBallotOrder(t *testing.T) {
	ascending := []Ballot{NullBallot, {1, 1}, {1, 2}, {1, 63}, {2, 1}, {2, 2}, {1 << 60, 1}}
	for i, a := range ascending {
		for j, b := range ascending {
			require.Equal(t, i < j, a.Less(b), "%v < %v", a, b)
		}
	}
}

// TestAddressesAgreeWithList applies random insertions to a set and to a list.
func TestAddressesAgreeWithList(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var set Addresses
		var model []Address
		for range rng.IntN(80) {
			a := Address(1 + rng.IntN(int(MaxAddress)))
			set = set.With(a)
			if !slices.Contains(model, a) {
				model = append(model, a)
			}
		}
		slices.Sort(model)
		require.Equal(t, model, set.List())
		require.Equal(t, len(model), set.Len())
		require.Equal(t, set, AddressesOf(model...))
		for a := Address(1); a <= MaxAddress; a++ {
			require.Equal(t, slices.Contains(model, a), set.Has(a))
		}
	}
}

func TestAddressText(t *testing.T) {
	for a := Address(0); a <= MaxAddress; a++ {
		text, err := a.MarshalText()
		require.NoError(t, err)
		var back Address
		require.NoError(t, back.UnmarshalText(text))
		require.Equal(t, a, back)
	}
	for _, text := range []string{"N", "N0", "N64", "N01", "N+1", "n1", "1", "N1 ", "N256", "nobody"} {
		var a Address
		require.ErrorContains(t, a.UnmarshalText([]byte(text)), "must be N1 to N63", text)
	}
}

// TestStringMethods covers the String methods whose output no scenario or sequence diagram shows.
func TestStringMethods(t *testing.T) {
	require.Equal(t, "nobody", Address(0).String())
	require.Equal(t, "(-)", NullBallot.String())
	require.Equal(t, `Invoked c1#2 slot=3 "x"`, Invoked{ClientID: 1, Seq: 2, Slot: 3, Output: "x"}.String())
	require.Equal(t, "Decided slot=3", Decided{Slot: 3}.String())
	require.Equal(t, "Accepting leader=N2", Accepting{Leader: 2}.String())
	require.Equal(t, "Started", Started.String())
	require.Equal(t, "Heartbeat", Heartbeat.String())
}
