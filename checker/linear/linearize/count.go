package linearize

import (
	"fmt"
	"sync/atomic"
)

// A Count adds up the histories that Porcupine has passed, for the summary of a series of runs. It
// is safe for concurrent use.
type Count struct {
	operations atomic.Int64 // of all those histories
	searched   atomic.Int64 // the histories for which Porcupine found an order by itself
	confirmed  atomic.Int64 // the histories for which it only accepted the order of the slots
}

// Add counts a history, which has passed Confirm if isConfirmation is set, and otherwise Search. A
// nil Count does nothing.
func (c *Count) Add(operations int, isConfirmation bool) {
	if c == nil {
		return
	}
	c.operations.Add(int64(operations))
	if isConfirmation {
		c.confirmed.Add(1)
	} else {
		c.searched.Add(1)
	}
}

func (c *Count) String() string {
	if c == nil {
		c = new(Count)
	}
	searched, confirmed := c.searched.Load(), c.confirmed.Load()
	if searched+confirmed == 0 {
		return "Porcupine: no history was checked"
	}
	text := fmt.Sprintf("Porcupine: %d operations are linearizable; it found an order for %d of %d histories",
		c.operations.Load(), searched, searched+confirmed)
	if confirmed > 0 {
		text += ", and confirmed the slots' order for the rest"
	}
	return text
}
