package histories

import (
	"fmt"
	"slices"

	"multipaxos/checker/internal/rescue"
	"multipaxos/checker/linear"
)

// ownFile applies the options to a history in this project's format. If the history names slots,
// those give the order, and are the evidence of what the system did.
func ownFile(h *linear.History, o Options) *File {
	f := &File{History: h, partial: o.Partial}
	hasSlots := slices.ContainsFunc(h.Events, func(e linear.Event) bool { return e.Slot != 0 || e.Before != 0 })
	switch {
	case o.Returns != "":
		rescue.Fail(fmt.Errorf("%s: --returns does not apply: the header names the machine", h.Where(-1)))
	case o.Ops+o.Errors+o.Omitted+o.Unused != "":
		rescue.Fail(fmt.Errorf("%s: --unused, --ops, --errors and --omitted do not apply to this format", h.Where(-1)))
	case hasSlots && o.Order == "time":
		rescue.Fail(fmt.Errorf("%s: --order time does not apply to a history with slots", h.Where(-1)))
	case hasSlots:
		return f
	case o.Order == "time":
		f.History = sortedByTime(h, o)
	case o.Order == "":
		if event, plain := checkClock(h).contradiction(); plain {
			byTime := o
			byTime.Order, byTime.toleratesScales = "time", true
			f.contradiction = h.Where(event) + timesContradict
			f.byTime = func() (_ *File, err error) {
				defer rescue.Caught(&err)
				return ownFile(h, byTime), nil
			}
		}
	}

	// The responses of a user's machine may mean anything.
	if h.Machine == "kv" || slices.ContainsFunc(models, func(m model) bool { return m.machine == h.Machine }) {
		f.probes = probesOf(f.History, nil)
	}
	return f
}

func timeOf(e linear.Event) instant { return instant{whole: int64(e.Time)} }

// checkClock uses the indices of events in place of lines.
func checkClock(h *linear.History) *clockCheck {
	c := new(clockCheck)
	for i, e := range h.Events {
		if e.Kind == linear.Call || e.Kind == linear.Return {
			c.add(e.Client, e.Kind == linear.Call, timeOf(e), i)
		}
	}
	return c
}

// sortedByTime returns the calls, responses and notes of a history in the order of their times.
func sortedByTime(h *linear.History, options Options) *linear.History {
	rescue.Check(linear.Validate(h))
	operations := h.Operations()
	intervals := make([]interval, len(operations))
	for i, o := range operations {
		call := timeOf(h.Events[o.Call])
		if intervals[i] = (interval{o.Client, call, call}); o.Pending() {
			continue
		}
		if intervals[i].end = timeOf(h.Events[o.Return]); intervals[i].end.before(call) {
			rescue.Fail(fmt.Errorf("%s: the operation returns before its call", h.Where(int(o.Return))))
		}
	}
	moments, moved := arrange(intervals)
	if !options.toleratesScales {
		where := func(m moment) string { return h.Where(int(operations[m.operation].Call)) }
		rescue.Check(checkScale(moments, func(int) bool { return false }, where))
	}

	sorted := &linear.History{Header: h.Header, Name: h.Name, Notes: slices.Concat(h.Notes, movedNote(moved))}
	add := func(event int, e linear.Event) {
		sorted.Events, sorted.Lines = append(sorted.Events, e), append(sorted.Lines, linear.Line{Number: event + 2})
	}
	notes := map[int][]int{} // by the moment that they precede
	for i, e := range h.Events {
		if e.Kind == linear.Note {
			next := countBefore(moments, timeOf(e))
			notes[next] = append(notes[next], i)
		}
	}
	seqs := map[uint64]uint64{}
	for i, m := range moments {
		for _, note := range notes[i] {
			add(note, h.Events[note])
		}
		o := &operations[m.operation]
		event, e := int(o.Call), h.Events[o.Call]
		switch {
		case !m.isEnd:
			seqs[m.client]++
		case o.Pending():
			e = linear.Event{Kind: linear.Abandon, Time: e.Time}
		default:
			event, e = int(o.Return), h.Events[o.Return]
		}
		e.Client, e.Seq = m.client, seqs[m.client]
		add(event, e)
	}
	return sorted
}
