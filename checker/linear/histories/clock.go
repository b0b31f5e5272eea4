package histories

import (
	"cmp"
	"slices"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/rescue"
)

// This file orders calls and responses by their timestamps, and detects a file whose order of lines
// contradicts its timestamps.

// An interval is the time during which a client waited for an operation.
type interval struct {
	client    uint64
	call, end instant
}

// A moment is the call or the end of an operation.
type moment struct {
	at        instant
	operation int
	isEnd     bool
	client    uint64
}

// arrange puts the calls and ends of operations into the order of time. Intervals are closed, as in
// Porcupine: two events at the same time may have happened in either order, so calls come first.
//
// A history allows each client one operation at a time. One that overlaps another of its client is
// given to a further client. The second result counts those.
func arrange(intervals []interval) (moments []moment, moved int) {
	moments = make([]moment, 0, 2*len(intervals))
	var nextClient uint64
	for i, o := range intervals {
		moments = append(moments, moment{at: o.call, operation: i})
		nextClient = max(nextClient, o.client+1)
	}
	for i, o := range intervals {
		moments = append(moments, moment{at: o.end, operation: i, isEnd: true})
	}
	slices.SortStableFunc(moments, func(a, b moment) int { return a.at.compare(b.at) })

	clients := make([]uint64, len(intervals))
	isBusy := map[uint64]bool{}
	var idle []uint64 // further clients
	for i := range moments {
		m := &moments[i]
		client, own := &clients[m.operation], intervals[m.operation].client
		switch {
		case m.isEnd && *client == own:
			delete(isBusy, own)
		case m.isEnd:
			idle = append(idle, *client)
		case !isBusy[own]:
			*client, isBusy[own] = own, true
		case len(idle) > 0:
			*client, idle = idle[len(idle)-1], idle[:len(idle)-1]
			moved++
		default:
			*client = nextClient
			nextClient++
			moved++
		}
		m.client = *client
	}
	return moments, moved
}

// movedNote explains the clients that arrange has added.
func movedNote(moved int) []string {
	if moved == 0 {
		return nil
	}
	return []string{"shown as further clients: " + optext.Count(moved, "operation") +
		" that began before or just when another of the same client ended"}
}

// countBefore returns the number of moments before a time.
func countBefore(moments []moment, at instant) int {
	n, _ := slices.BinarySearchFunc(moments, at, func(m moment, at instant) int { return m.at.compare(at) })
	return n
}

// sortByTime numbers the events of all operations by their intervals.
func (p *pairing) sortByTime(intervals []interval, options Options) {
	moments, moved := arrange(intervals)
	if !options.toleratesScales {
		isExempt := func(i int) bool {
			o := &p.operations[i]
			setsInitial := o.outcome == "ok" && intervals[i].end.whole <= 1 && o.onlyWrites() // a made-up write at time 0
			return setsInitial || o.outcome == "fail" && o.failure == nil
		}
		where := func(m moment) string { return p.where(p.operations[m.operation].line) }
		rescue.Check(cmp.Or(checkScale(moments, isExempt, where), checkTimesAreSet(moments, where)))
	}
	for i, m := range moments {
		if o := &p.operations[m.operation]; m.isEnd {
			o.end = i
		} else {
			o.call, o.client = i, m.client
		}
	}
	slices.SortFunc(p.operations, func(a, b operation) int { return cmp.Compare(a.call, b.call) })

	slices.SortStableFunc(p.faults, func(a, b fault) int { return a.at.compare(b.at) })
	for i := range p.faults {
		p.faults[i].before = countBefore(moments, p.faults[i].at)
	}
	p.events, p.clock = len(moments), clockCheck{}
	p.notes = append(p.notes, movedNote(moved)...)
}

// pairByTime reads events whose order is that of their times. The invocation and the completion of
// an operation must be in the same file.
func pairByTime(name string, readers []*reader, options Options) *pairing {
	type timedRecord struct {
		record
		at instant
	}
	p := new(pairing)
	var times []instant // by event
	var ends []int
	p.reader = inSequence(name, readers, func(r *reader) {
		if r.isText() {
			r.fail(r.line, "--order time does not apply: this format has no times")
		}
		var records []timedRecord
		previous := value{kind: number, text: "0"}
		r.records(func(c record) {
			if c.time.kind == nothing && c.ofClient() {
				r.fail(c.line, "the event has no time, which --order time requires")
			} else if c.time.kind == nothing { // A fault is only displayed.
				c.time = previous
			}
			previous = c.time
			r.reserve(c.line, 0, 1+c.value.nested(), 0)
			records = append(records, timedRecord{c, r.instant(c.time, "time")})
		})
		slices.SortStableFunc(records, func(a, b timedRecord) int { return a.at.compare(b.at) })

		p.reader, p.open = r, map[uint64]int{}
		for _, c := range records {
			if p.add(c.record); c.ofClient() {
				times = append(times, c.at)
			}
		}
		ends = append(ends, len(p.operations))
	})

	intervals := make([]interval, len(p.operations))
	for i := range p.operations {
		o := &p.operations[i]
		intervals[i] = interval{o.client, times[o.call], times[o.call]}
		if o.outcome == "ok" || o.failure != nil {
			intervals[i].end = times[o.end]
		}
		o.endLine = cmp.Or(o.endLine, o.line)
	}
	p.doubtCopies(intervals, ends, options)
	p.sortByTime(intervals, options)
	return p
}

const timesContradict = ": the times contradict the order of the lines"

// A clockCheck compares the order of a file's events with their times. A harness takes a time a
// little before or after it writes the event, so the two disagree slightly in most files. They
// contradict each other plainly if the harness wrote the file client by client, or wrote both
// events of an operation when it returned.
type clockCheck struct {
	open map[uint64]openCall // by client

	latestCall, latestEnd instant
	latestCallEnded       instant // among the operations that have ended

	events     int
	misplaced  int  // calls that are timed before an earlier end, and ends timed before an earlier call
	first      int  // the line of the first of these
	overlaps   bool // some event stands between the call and the end of an operation
	reversed   bool // an operation follows another in the file, and ended before that one's call
	unreliable bool // a time is missing, or an operation ends before its call
}

type openCall struct {
	at              instant
	event           int
	latestCallEnded instant // at the time of the call
}

func (c *clockCheck) addRecord(client uint64, event record) {
	at, err := parseInstant(event.time)
	if c.unreliable = c.unreliable || err != nil; !c.unreliable {
		c.add(client, event.kind == "invoke", at, event.line)
	}
}

func (c *clockCheck) add(client uint64, isCall bool, at instant, line int) {
	if c.open == nil {
		c.open, c.latestCall, c.latestEnd, c.latestCallEnded = map[uint64]openCall{}, longAgo, longAgo, longAgo
	}
	c.events++
	if isCall && at.before(c.latestEnd) || !isCall && at.before(c.latestCall) {
		c.misplaced++
		c.first = cmp.Or(c.first, line)
	}
	if isCall {
		c.open[client] = openCall{at, c.events, c.latestCallEnded}
		c.latestCall = later(c.latestCall, at)
		return
	}

	call := c.open[client]
	delete(c.open, client)
	c.unreliable = c.unreliable || at.before(call.at)
	c.overlaps = c.overlaps || c.events > call.event+1
	c.reversed = c.reversed || at.before(call.latestCallEnded)
	c.latestEnd, c.latestCallEnded = later(c.latestEnd, at), later(c.latestCallEnded, call.at)
}

// contradiction reports whether the times plainly contradict the file's order, and returns the line
// at which the contradiction begins. It needs a time in every event, and one of three signs:
//
//   - One operation comes entirely before another in the file, but entirely after it by the times.
//   - No operations overlap in the file, but some overlap by the times.
//   - More than a fifth of the events are out of order.
func (c *clockCheck) contradiction() (line int, plain bool) {
	isFrequent := c.misplaced > c.events/5
	return c.first, !c.unreliable && c.misplaced > 0 && (c.reversed || !c.overlaps || isFrequent)
}
