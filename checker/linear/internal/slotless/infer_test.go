package slotless

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/datatypes"
	"multipaxos/checker/linear/internal/semantics"
)

// The tests that compare these methods with brute force are in package linear, which has the
// generator of histories.

// restore returns a model of package datatypes, and one of its states.
func restore(t *testing.T, name, snapshot string) (*semantics.Model, semantics.State) {
	model := datatypes.Models()[name]
	initial, err := model.Restore(snapshot)
	require.NoError(t, err)
	return &model, initial
}

// inSequence returns operations that do not overlap, from texts such as "write 1 -> ok".
func inSequence(texts ...string) (operations []Operation) {
	for i, text := range texts {
		input, output, _ := strings.Cut(text, " -> ")
		operations = append(operations, Operation{Input: input, Output: output, Call: int64(2 * i),
			Return: int64(2*i + 1)})
	}
	return operations
}

// An inference is always verified, so a wrong one leads to a search and never to a wrong verdict.
func TestWrongInferenceChangesNoVerdict(t *testing.T) {
	model, initial := restore(t, "register", "nil")
	right := inSequence("write 1 -> ok", "write 2 -> ok", "read -> 2")
	stale := inSequence("write 1 -> ok", "write 2 -> ok", "read -> 1")
	verdictOf := func(inferred inference, operations []Operation) Verdict {
		verdict, _ := inferred.verify(model, initial, operations, nil)
		return verdict
	}
	require.Equal(t, Linearizable, verdictOf(inference{order: []int{0, 1, 2}}, right))
	require.Equal(t, Unknown, verdictOf(inference{order: []int{0, 1, 2}}, stale))
	require.Equal(t, Violation, verdictOf(inference{conflict: stale, initial: initial}, stale))
	for _, wrong := range []inference{
		{order: []int{1, 0, 2}}, // This order violates real time.
		{order: []int{0, 2}},
		{order: []int{0, 2, 2}},
		{conflict: right[:2], initial: initial},
	} {
		require.Equal(t, Unknown, verdictOf(wrong, right), wrong)
		require.Equal(t, Unknown, verdictOf(wrong, stale), wrong)
	}
}

// Inference notices only the second dequeue of 2. But a dequeue without an argument takes the
// lowest element, so the first one is invalid too.
func TestFirstInvalidResponseIsFoundWhereInferenceMissesIt(t *testing.T) {
	model, initial := restore(t, "bag", "[]")
	operations := inSequence("enqueue 1 -> ok", "enqueue 2 -> ok", "dequeue -> 2", "dequeue -> 2")
	c := &Checker{Model: model} // The history is too short to need Porcupine.
	require.Equal(t, &operations[2], c.Explain(initial, operations, nil, -1, nil).Invalid)
}

func TestReplayerAgreesWithStore(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 9))
	templates := []string{"insert K V", "insert K V", "enqueue K V", "append K V", "dequeue K", "remove K V",
		"read K", "delete K", "write K [2 1]", "write K text"}
	for _, snapshot := range []string{"nil", "[]", "[1 2]", "[2 2]"} {
		_, initial := restore(t, "store", snapshot)
		for range 50 {
			replayer, store := newReplayer(initial, nil), initial.Clone()
			for range 30 {
				fill := strings.NewReplacer("K", fmt.Sprint("k", random.IntN(2)), "V", fmt.Sprint(random.IntN(3)))
				input := fill.Replace(templates[random.IntN(len(templates))])
				require.Equal(t, store.Apply(input), replayer.apply(input), input)
			}
		}
		require.Equal(t, snapshot, initial.Snapshot())
	}
}
