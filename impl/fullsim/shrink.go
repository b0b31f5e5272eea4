package fullsim

import (
	"errors"
	"slices"
	"time"

	"multipaxos/internal/failure/ddmin"
)

// Shrink searches for simpler options that break the same property as v, in at most the given
// number of runs. It returns the simplest violation that it finds.
func Shrink(v *Violation, runs int) *Violation {
	best := v
	try := func(o Options) bool {
		runs--
		if runs < 0 {
			return false
		}
		o.Log = nil
		o.Journal = ""
		_, err := Run(o)
		found := new(Violation)
		if !errors.As(err, &found) || found.Property != v.Property {
			return false
		}
		best = found
		return true
	}

	for shrunk := true; shrunk && runs > 0; {
		shrunk = false
		ddmin.Reduce(best.Options.Faults, func() bool { return runs > 0 }, func(faults []Fault) ([]Fault, bool) {
			o := best.Options
			o.Faults = faults
			fails := try(o)
			shrunk = shrunk || fails
			return faults, fails
		})
		for _, simplify := range simplifications {
			for o := best.Options; simplify(&o) && try(o); o = best.Options {
				shrunk = true
			}
		}
	}
	return best
}

// Each simplification simplifies one option, and reports whether it has changed it.
var simplifications = []func(o *Options) bool{
	func(o *Options) bool { return reset(&o.State) },
	func(o *Options) bool { return reset(&o.Echo) },
	func(o *Options) bool { return reset(&o.Late) },
	func(o *Options) bool { return reset(&o.LowLimits) },
	func(o *Options) bool { return reset(&o.Zeros) },
	func(o *Options) bool { return reset(&o.OldFormat) },
	func(o *Options) bool { return reset(&o.Versions) },
	func(o *Options) bool { return reset(&o.Snapshots) },
	func(o *Options) bool { return reset(&o.Minimal) },
	func(o *Options) bool { return reset(&o.Cancel) },
	func(o *Options) bool { return reset(&o.Stale) },
	func(o *Options) bool { return reset(&o.Patient) },
	func(o *Options) bool { return reset(&o.MixedTimeouts) },
	func(o *Options) bool { return reset(&o.Watchers) },
	func(o *Options) bool { return reset(&o.Away) },
	func(o *Options) bool { return reset(&o.StateTime) },
	func(o *Options) bool { return reset(&o.ApplyTime) },
	func(o *Options) bool { return reset(&o.Sustain) },
	func(o *Options) bool { return reset(&o.Drill) },
	func(o *Options) bool { return halve(&o.Largest, 10) },
	func(o *Options) bool { return halve(&o.Commands, 1) },
	func(o *Options) bool { return halve(&o.Clients, 1) },
	func(o *Options) bool { return halve(&o.Pause, 0) },
	func(o *Options) bool { // three nodes, if no fault names the others
		if o.Nodes < 4 || slices.ContainsFunc(o.Faults, func(f Fault) bool { return f.Node > 3 }) {
			return false
		}
		o.Nodes = 3
		return true
	},
}

func reset[T comparable](value *T) bool {
	var zero T
	changed := *value != zero
	*value = zero
	return changed
}

// halve halves the distance of a value from the lowest one.
func halve[T int | time.Duration](value *T, lowest T) bool {
	before := *value
	*value = min(before, lowest+(before-lowest)/2)
	return *value != before
}
