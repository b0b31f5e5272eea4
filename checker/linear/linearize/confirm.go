package linearize

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// A search for an order may take exponential time. But a cluster's slots already give an order, and
// Porcupine can check that one: it gets a model that accepts the operations only in that order, and
// itself verifies that the order respects real time.

// pieceSize is the number of operations that Porcupine confirms at once. At each step it passes
// over all that are open, so a larger piece would slow down a wide history.
const pieceSize = 128

// Confirm has Porcupine check one order of the operations against their times and the model, in
// linear time. A wrong order cannot pass, so the order need not be trusted. Confirm returns how many
// operations Porcupine has accepted: the order is a linearization if that is all.
//
// The model takes each step once, so it may change its state in place.
func Confirm(model porcupine.Model, order []porcupine.Operation) (accepted int) {
	state := model.Init()
	// The inputs of inOrder are indices in the order, and its state is the index that must come
	// next. Each piece but the first begins with a stand-in for the accepted operations, which has
	// the index of the last of them, and is not applied again.
	inOrder := porcupine.Model{
		Init: func() any { return max(accepted-1, 0) },
		Step: func(next, input, _ any) (ok bool, after any) {
			i := input.(int)
			if i != next.(int) {
				return false, nil
			}
			if i == accepted {
				if ok, state = step(&model, state, &order[i]); !ok {
					return false, nil
				}
				accepted++
			}
			return true, i + 1
		},
	}

	var history []porcupine.Operation
	for piece := range slices.Chunk(order, pieceSize) {
		for i, o := range piece {
			history = append(history, porcupine.Operation{Input: accepted + i, Call: o.Call, Return: o.Return})
		}
		if !porcupine.CheckOperations(inOrder, history) {
			break
		}

		// No later operation may have returned before any of these was called. So the next piece
		// begins with a stand-in for them all, at the time of the latest call.
		latest := history[0].Call
		for _, o := range history {
			latest = max(latest, o.Call)
		}
		history = append(history[:0], porcupine.Operation{Input: accepted - 1, Call: latest, Return: latest})
	}
	return accepted
}
