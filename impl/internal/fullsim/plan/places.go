package plan

import (
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

const (
	farthestPlace = 100
	localDelay    = 50 * time.Microsecond // between nodes at one place
)

// DelayBetween returns the latency of the link between two nodes.
func (o *Options) DelayBetween(a, b paxos.Address) time.Duration {
	if len(o.Places) == 0 {
		return o.Delay
	}
	offset := ByID(o.Places, a) - ByID(o.Places, b)
	distance := max(offset, -offset)
	return max(min(o.Delay, localDelay), o.Delay*time.Duration(distance)/farthestPlace)
}

// drawPlaces puts the nodes at two or three sites, including two nodes that may join later.
func (d dice) drawPlaces(o *Options) {
	middle := oneOf(d, 0, 0, 20, 50)
	for range o.Nodes + 2 {
		o.Places = append(o.Places, oneOf(d, 0, 0, middle, farthestPlace, farthestPlace))
	}
}

// drawPlacesAndDeadlines has its own source of choices, so that the rest of a run does not depend on
// it.
func (o *Options) drawPlacesAndDeadlines() {
	const stream = 1 << 62 // any that is no seed of a run
	d := dice{sim.Seeded(o.Seed ^ stream)}
	o.KnownDeadlines = oneOf(d, 100, 100, 50, 0)
	if o.Nodes > 2 && o.Delay > localDelay && d.oneIn(2) {
		d.drawPlaces(o)
	}
}
