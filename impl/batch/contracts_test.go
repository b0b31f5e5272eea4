//go:build proof

package batch

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestContracts in package codeproof runs these tests, with the proof language.

func TestContractsOfSessionList(t *testing.T) {
	ids := []uint64{1, 2, 3, 4, clientBase, memberBase}
	samples = map[reflect.Type]any{reflect.TypeFor[uint64](): append(ids, 0)}
	newListContract()
	r, l := rand.New(rand.NewPCG(1, 0)), newSessionList()
	var order []uint64
	for range 2000 {
		id := ids[r.IntN(len(ids))]
		order = slices.DeleteFunc(order, func(other uint64) bool { return other == id })
		useContract(&l, id)
		if l.get(id) == nil {
			pushContract(&l, &session{id: id})
		}
		if r.IntN(2) == 0 {
			removeContract(&l, id)
		} else {
			order = append(order, id)
		}

		oldestContract(&l)
		id = l.oldest()
		for _, want := range order {
			require.Equal(t, want, id)
			newerContract(&l, id)
			id = l.newer(id)
		}
		require.Zero(t, id)
	}
}

func TestContractsOfSessionIDs(t *testing.T) {
	require.EqualValues(t, 1, stride*inverseStride&idMask, "this makes the contract hold for all numbers")
	r := rand.New(rand.NewPCG(1, 0))
	for i := range 10_000 {
		sessionIDContract(r.Uint64(), r.Uint64N(clientBase)>>r.IntN(53), i%2 == 0)
	}
}
