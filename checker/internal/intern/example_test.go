package intern_test

import (
	"fmt"

	"multipaxos/checker/internal/intern"
)

// A breadth-first search for the shortest way from 1 to 10 by adding 1 and doubling.
func Example() {
	visited, states := intern.NewVisited(), map[uint64]uint64{intern.Mix(1): 1}
	visited.Add(intern.Mix(1), 0)
	for queue := []uint64{1}; !visited.Has(intern.Mix(10)); queue = queue[1:] {
		for _, next := range []uint64{queue[0] + 1, queue[0] * 2} {
			if visited.Add(intern.Mix(next), intern.Mix(queue[0])) {
				queue, states[intern.Mix(next)] = append(queue, next), next
			}
		}
	}
	for key := intern.Mix(10); key != 0; key = visited.Parent(key) {
		fmt.Print(states[key], " ")
	}
	// Output: 10 5 4 2 1
}

func ExampleSets() {
	sets := intern.NewSets()
	a, b := sets.ID([]uint32{1, 2}), sets.ID([]uint32{2, 3})
	union := sets.Union(a, b)
	fmt.Println(sets.Members[union], union == sets.ID([]uint32{1, 2, 3}))
	// Output: [1 2 3] true
}
