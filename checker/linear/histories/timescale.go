package histories

import (
	"fmt"
	"slices"
	"time"
)

// If one client counts milliseconds and another nanoseconds, all operations of the first seem to
// precede those of the second, and a stale read can pass. This file recognizes such a history by a
// leap in its sorted times that no pause of a run explains. A long pause alone proves nothing: the
// last reader may begin an hour after the last writer.

const (
	year = 365 * 24 * 60 * 60 // in seconds

	// A number that counts seconds since 1970 is plausible as the date of a run within this range.
	firstDate, lastDate = 40 * year, 130 * year
)

// isDate reports whether a time is a plausible date, if so many of its units make a second.
func (a instant) isDate(perSecond int64) bool {
	return firstDate <= a.whole/perSecond && a.whole/perSecond <= lastDate
}

// changesScale reports whether two successive times of a history are of different kinds or units.
func changesScale(before, after instant) bool {
	switch {
	case before.isCalendar != after.isCalendar:
		return true
	case after.isCalendar && after.isDate(1), after.isDate(1e6), after.isDate(1e9):
		return before.whole < after.whole/2 // Even in nanoseconds, the pause would last for a week.
	}
	// A clock that counts nanoseconds from the start of a run passes through the dates in seconds
	// and in milliseconds. So these count only if they are nearly the same date.
	apart := after.whole/1e3 - before.whole
	return before.isDate(1) && after.isDate(1e3) && -year < apart && apart < year
}

// checkScale returns an error if the sorted moments are not all of one kind and unit. It skips the
// operations for which isExempt holds. where returns the location of a moment.
func checkScale(moments []moment, isExempt func(operation int) bool, where func(moment) string) error {
	var previous *moment
	for i := range moments {
		m := &moments[i]
		if m.at == never || isExempt(m.operation) {
			continue
		}
		if previous != nil && changesScale(previous.at, m.at) {
			return fmt.Errorf("%s: the time %s is of another kind or unit than %s at %s: record all times with one "+
				"clock, in one unit", where(*previous), previous.at.asWritten(), m.at.asWritten(), where(*m))
		}
		previous = m
	}
	return nil
}

// checkTimesAreSet returns an error if a harness has left all times at zero. All operations would
// count as concurrent, so no read could be stale. That takes two writes and a read.
func checkTimesAreSet(moments []moment, where func(moment) string) error {
	isSet := func(m moment) bool { return m.at != never && m.at.compare(instant{}) != 0 }
	if len(moments) < 2*3 || slices.ContainsFunc(moments, isSet) {
		return nil
	}
	return fmt.Errorf("%s: all calls and returns have the time zero: record when each operation began and ended",
		where(moments[0]))
}

// onlyWrites reports whether an operation changes the state without reading it.
func (o *operation) onlyWrites() bool {
	if o.verb != "txn" {
		return !o.observes() && !o.isConditional()
	}
	return !slices.ContainsFunc(o.value.items, func(step value) bool {
		return len(step.items) == 0 || !slices.Contains([]string{"w", "write", "append"}, step.items[0].text)
	})
}

// asWritten shows a time in its kind. A calendar time loses its zone and its decimals.
func (a instant) asWritten() string {
	if a.isCalendar {
		return time.Unix(a.whole, 0).UTC().Format(time.RFC3339)
	}
	return a.String()
}
