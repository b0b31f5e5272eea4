package tracepage

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"os"
	"slices"
	"sort"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// A trace can be too long for a browser. This file selects the window: the part of the trace that
// fits on a page, around the event of interest. It also reconstructs the state of the cluster at
// the start of the window.

// A page holds at most this much of a trace; a browser needs about four times as much memory. Three
// quarters of it precede the event of interest.
const (
	maxEvents = 300_000
	maxBytes  = 160 << 20
)

// window is the part of a trace that a page shows.
type window struct {
	lines      []byte // lines holds the header and the events.
	start      *start // start is nil if the window begins at the first event.
	events     int    // events counts the whole trace.
	from, to   int    // from and to are the number of the first event, and the one after the last.
	begin, end int64  // begin and end are the times of the first and last event.
}

// start is the state of the cluster before the first event of a window.
type start struct {
	First    uint64             `json:"first"` // First is the number of that event.
	Nodes    []node             `json:"nodes"`
	InFlight []flight           `json:"in_flight"`
	Cut      [][2]paxos.Address `json:"cut"` // Cut lists the links that are down.
}

// A node is encoded as an event that puts the node in its state.
type node struct {
	Node   paxos.Address `json:"node"`
	Action string        `json:"action"` // Action is Start, or Crash if the node is down.
	State  *trace.State  `json:"state,omitempty"`
}

// A flight is a message that was sent before the window.
type flight struct {
	ID   uint64        `json:"id"`
	From paxos.Address `json:"from"`
	To   paxos.Address `json:"to"`
	Type string        `json:"type"`
}

// readWindow reads the part of the trace that fits on a page.
func (r *Run) readWindow() (*window, error) {
	file, err := os.Open(r.Trace)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if _, err := trace.Read(io.LimitReader(file, trace.MaxLine+1), r.Trace); err != nil { // This checks the header.
		return nil, err
	}
	ends, err := lineEnds(file)
	if err != nil {
		return nil, err
	}
	from, to := r.eventRange(ends)
	header, err := readRange(file, 0, ends[0])
	if err != nil {
		return nil, err
	}
	events, err := readRange(file, ends[from-1], ends[to-1])
	if err != nil {
		return nil, err
	}
	w := &window{lines: append(header, events...), events: len(ends) - 1, begin: timeOf(events), end: lastTime(events)}
	w.from, w.to = from, to
	if from > 1 {
		w.start, err = startOf(r.Trace, uint64(from))
	}
	return w, err
}

func readRange(file *os.File, from, to int64) ([]byte, error) {
	data := make([]byte, to-from, to-from+1)
	_, err := file.ReadAt(data, from)
	return data, err
}

// lineEnds returns the end of each whole line. The header is line 0, and event n is line n.
func lineEnds(file *os.File) (ends []int64, err error) {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	in, at := bufio.NewReaderSize(file, 1<<20), int64(0)
	for {
		part, err := in.ReadSlice('\n')
		at += int64(len(part))
		switch err {
		case nil:
			ends = append(ends, at)
		case bufio.ErrBufferFull: // The line goes on.
		case io.EOF:
			return ends, nil
		default:
			return nil, err
		}
	}
}

// eventRange returns the first event of the page, and the one after the last. The argument is the
// result of lineEnds.
func (r *Run) eventRange(ends []int64) (from, to int) {
	limit, last := cmp.Or(r.limit, maxEvents), len(ends)-1
	if last <= limit && ends[last] <= maxBytes {
		return 1, last + 1
	}
	// The event of interest is the requested one, or else that of the first finding that has one.
	focus := int(r.Event)
	for _, f := range r.Verdict.Findings {
		focus = cmp.Or(focus, int(f.Event))
	}
	focus = min(max(focus, 1), last)
	firstByte := ends[focus] - maxBytes*3/4
	from = max(1, focus-limit*3/4, 1+sort.Search(focus-1, func(i int) bool { return ends[i] >= firstByte }))
	lastByte := ends[from-1] + maxBytes
	to = min(last+1, from+limit, sort.Search(last+1, func(i int) bool { return ends[i] > lastByte }))
	return from, max(to, focus+1)
}

// startOf returns the state of the cluster before an event.
func startOf(path string, first uint64) (*start, error) {
	r, err := trace.Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	nodes, ledger, cut := map[paxos.Address]node{}, trace.Ledger[flight]{}, [][2]paxos.Address{}
	for {
		e, err := r.Next()
		if err != nil {
			return nil, err
		}
		if e.Seq == first {
			var inFlight []flight
			for _, m := range ledger.All() {
				inFlight = append(inFlight, m)
			}
			byAddress := slices.SortedFunc(maps.Values(nodes), func(a, b node) int {
				return cmp.Compare(a.Node, b.Node)
			})
			// Duplicates of a message count once.
			return &start{First: first, Nodes: byAddress, InFlight: slices.Compact(inFlight), Cut: cut}, nil
		}
		switch {
		case e.IsStep():
			nodes[e.Node] = node{e.Node, trace.Start, &e.State}
		case e.Action == trace.Crash:
			nodes[e.Node] = node{e.Node, trace.Crash, nil}
		case e.Change.Cut != nil: // the event lists all links that are down from now on
			cut = cut[:0]
			for _, link := range *e.Change.Cut {
				cut = append(cut, [2]paxos.Address{link.From, link.To})
			}
		}
		_, _ = ledger.Fate(&e) // Fate applies a delivery, loss or duplication. The Reader has validated it.
		// Only the first e.Left messages have left the node.
		for i, m := range e.Sent {
			_ = ledger.Send(m.ID, flight{m.ID, m.From, m.To,
				strings.TrimPrefix(trace.ReceiveAction(m.Message), "Receive")}, i < e.Left)
		}
	}
}

// calls returns the lines of a history's calls and responses that fall within the window.
func (w *window) calls(path string) (kept []byte, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, trace.MaxLine)
	for isHeader := true; lines.Scan(); isHeader = false {
		line := lines.Bytes()
		isCallEvent := bytes.HasPrefix(line, []byte(`{"event":"call"`)) ||
			bytes.HasPrefix(line, []byte(`{"event":"return"`)) || bytes.HasPrefix(line, []byte(`{"event":"abandon"`))
		at := timeOf(line)
		inWindow := isCallEvent && w.begin <= at && at <= w.end
		if isHeader || inWindow {
			kept = append(append(kept, line...), '\n')
		}
	}
	return kept, lines.Err()
}

// timeOf returns the time of an event's line.
func timeOf(line []byte) int64 {
	var e struct{ Time int64 }
	line, _, _ = bytes.Cut(line, []byte("\n"))
	_ = json.Unmarshal(line, &e) // The page reports malformed lines.
	return e.Time
}

func lastTime(lines []byte) int64 {
	if len(lines) == 0 {
		return 0
	}
	return timeOf(lines[bytes.LastIndexByte(lines[:len(lines)-1], '\n')+1:])
}
