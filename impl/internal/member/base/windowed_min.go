package base

import (
	"time"
)

// WindowedMin is the minimum of the recent samples of a duration. Unrelated work only lengthens a
// sample, so the minimum is the best estimate.
type WindowedMin struct {
	current, previous time.Duration // minimum of each window; 0 if it is empty
	samples           int
}

// Add records a sample. The estimate covers between window and 2*window samples.
func (w *WindowedMin) Add(d time.Duration, window int) {
	d = max(d, 1)
	if w.current == 0 || d < w.current {
		w.current = d
	}
	w.samples++
	if w.samples == window {
		*w = WindowedMin{previous: w.current}
	}
}

// Get returns the estimate, or 0 without samples.
func (w *WindowedMin) Get() time.Duration {
	if w.current == 0 || w.previous != 0 && w.previous < w.current {
		return w.previous
	}
	return w.current
}
