package histories

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A clientTable numbers the clients of a history, which may have names. A client keeps its number,
// or the one at the end of its name, unless another client has it.
type clientTable struct {
	numbers map[string]uint64 // by name, which may be a numeral
	taken   map[uint64]bool
	free    uint64 // all lower numbers are taken
	renamed map[uint64]string
}

func (t *clientTable) number(name string) uint64 {
	if number, known := t.numbers[name]; known {
		return number
	}
	if t.numbers == nil {
		t.numbers, t.taken, t.renamed = map[string]uint64{}, map[uint64]bool{}, map[uint64]string{}
	}

	suffix := name[len(strings.TrimRight(name, "0123456789")):]
	number, err := strconv.ParseUint(suffix, 10, 64)
	if err != nil || t.taken[number] || number > math.MaxInt64 { // Further clients need higher numbers.
		for t.taken[t.free] {
			t.free++
		}
		number = t.free
		t.renamed[number] = name
	}
	t.numbers[name], t.taken[number] = number, true
	return number
}

// maxListedClients is the number of clients whose names a report gives.
const maxListedClients = 10

// note names the clients whose numbers the files do not show.
func (t *clientTable) note() []string {
	var listed []string
	for _, number := range slices.Sorted(maps.Keys(t.renamed)) {
		if len(listed) == maxListedClients {
			listed = append(listed, "and so on, in the order of their first operations")
			break
		}
		listed = append(listed, fmt.Sprintf("%d is %.40q", number, t.renamed[number]))
	}
	if listed == nil {
		return nil
	}
	return []string{"clients: " + strings.Join(listed, ", ")}
}
