package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file has the network of a scenario: the messages in flight, and the links that are cut.
//
// Nothing arrives by itself. A message stays in World.Flight until a move of the scenario, such as
// "deliver Accept N1->N2", selects it by the words of its text; see match.go. A cut link loses a
// message only when it is delivered. If a program watches the run, each operation is also announced
// to that observer as a move, and recorded in the trace. Only then does World.ids hold the trace's
// ID of each message in flight; see observe.go.

// putInFlight adds a message to the network, with its ID in the trace.
func (w *World) putInFlight(e paxos.Envelope, id uint64) {
	w.Flight = append(w.Flight, e)
	if w.observer != nil {
		w.ids = append(w.ids, id)
	}
}

// take removes the message at index i from the network, and announces that as a move with the given
// verb. It also returns the message's ID in the trace.
func (w *World) take(verb string, i int) (e paxos.Envelope, id uint64) {
	if w.reportsMoves() {
		w.announceMove("%s %s", verb, w.selectMessageAt(i))
	}
	e = w.Flight[i]
	w.Flight = slices.Delete(w.Flight, i, i+1)
	if w.observer != nil {
		id = w.ids[i]
		w.ids = slices.Delete(w.ids, i, i+1)
	}
	return e, id
}

// lose removes the message at index i, records why it is lost, and returns it.
func (w *World) lose(i int) paxos.Envelope {
	e, id := w.take("drop", i)
	reason := trace.Lost
	if w.isCut(e.From, e.To) {
		reason = trace.CutOff
	} else if _, err := w.runningMember(e.To.String()); err != nil {
		reason = trace.Crashed
	}
	w.record(func(r *trace.Recorder) { r.Lose(w.now(), id, reason) })
	return e
}

// deliver delivers the message at index i. It is lost if its link is cut or its receiver is down;
// the latter is an error.
func (w *World) deliver(i int) error {
	e := w.Flight[i]
	if w.isCut(e.From, e.To) {
		w.print("%v is lost: the link is cut", w.lose(i))
		return nil
	}
	if _, err := w.runningMember(e.To.String()); err != nil {
		w.lose(i)
		return err
	}
	_, id := w.take("deliver", i)
	return w.receive(e, trace.Cause{Action: trace.ReceiveAction(e.Message), ID: id, Message: &e})
}

// receive hands e, which is not in flight, to its receiver.
func (w *World) receive(e paxos.Envelope, cause trace.Cause) error {
	m, err := w.runningMember(e.To.String())
	if err != nil {
		return err
	}
	w.print("%v", e)
	return w.step(m, &cause, func(out *paxos.Out) {
		if err := m.Node.Receive(e, out); err != nil {
			w.print("  refused: %v", err)
			w.record(func(r *trace.Recorder) { r.Lose(w.now(), cause.ID, trace.Refused) })
			cause.Action = "" // the trace then gets no step
		}
	})
}

// duplicate adds a copy of the message at index i.
func (w *World) duplicate(i int) {
	if w.reportsMoves() {
		w.announceMove("duplicate %s", w.selectMessageAt(i))
	}
	var id uint64
	if w.observer != nil {
		id = w.ids[i]
	}
	w.putInFlight(w.Flight[i], id)
	w.record(func(r *trace.Recorder) { r.Duplicate(w.now(), id) })
	w.print("%v duplicated", w.Flight[i])
}

// settle delivers among the given nodes until nothing is in flight between any two that are up.
func (w *World) settle(among []paxos.Address) error {
	for {
		i := slices.IndexFunc(w.Flight, func(e paxos.Envelope) bool {
			return slices.Contains(among, e.From) && slices.Contains(among, e.To) && w.Members[e.To-1].Node != nil
		})
		if i < 0 {
			return nil
		}
		if err := w.deliver(i); err != nil {
			return err
		}
	}
}

// matchingMessages returns the indices of the messages in flight that have all words. It stops
// after limit of them, unless that is 0.
func (w *World) matchingMessages(words []string, limit int) (indices []int) {
	s := newSelector(newPattern(words))
	for i, e := range w.Flight {
		if !s.selects(e) {
			continue
		}
		if indices = append(indices, i); len(indices) == limit {
			break
		}
	}
	return indices
}

// selectMessages returns the indices of the messages that a move selects. It is an error if there
// are none.
func (w *World) selectMessages(words []string) ([]int, error) {
	words, nth, err := cutNth(words)
	if err != nil {
		return nil, err
	}
	if indices := selectNth(w.matchingMessages(words, nth), nth); len(indices) > 0 {
		return indices, nil
	}
	p := newPattern(words)
	if err := cmp.Or(refuseLoneNode(p), w.checkPattern(messageVocabulary(), p)); err != nil {
		return nil, err
	}
	if len(w.Flight) == 0 {
		return nil, failf("no message matches; none is in flight")
	}
	return nil, failf("no message matches; in flight are:\n%s", w.inFlight())
}

// cutNth removes a last word such as nth=2, and returns its number, or else 0.
func cutNth(words []string) (rest []string, nth int, err error) {
	last := len(words) - 1
	if last < 0 || !strings.HasPrefix(words[last], "nth=") {
		return words, 0, nil
	}
	nth, err = strconv.Atoi(strings.TrimPrefix(words[last], "nth="))
	if err != nil || nth < 1 {
		return nil, 0, fmt.Errorf("invalid %s: must be a positive integer", truncate(words[last]))
	}
	return words[:last], nth, nil
}

// selectNth returns the nth of the matches, or all if nth is 0.
func selectNth[T any](matches []T, nth int) []T {
	switch {
	case nth == 0:
		return matches
	case nth > len(matches):
		return nil
	}
	return matches[nth-1 : nth]
}

// inFlight lists the messages in flight, one per line.
func (w *World) inFlight() string {
	var lines []string
	for _, e := range w.Flight {
		lines = append(lines, fmt.Sprintf("  %v", e))
	}
	return strings.Join(lines, "\n")
}

func linkBetween(a, b paxos.Address) trace.Link { return trace.Link{From: min(a, b), To: max(a, b)} }

func (w *World) isCut(a, b paxos.Address) bool { return slices.Contains(w.cuts, linkBetween(a, b)) }

// setLink cuts or heals the link between two nodes, in both directions.
func (w *World) setLink(verb string, names []string) error {
	a, err := w.member(names[0])
	if err != nil {
		return err
	}
	b, err := w.member(names[1])
	if err != nil {
		return err
	}
	if a == b {
		return fmt.Errorf("a link needs two different nodes, not %v twice", a.Address)
	}

	link := linkBetween(a.Address, b.Address)
	switch i := slices.Index(w.cuts, link); {
	case verb == "cut" && i < 0:
		w.cuts = append(w.cuts, link)
	case verb == "heal" && i >= 0:
		w.cuts = slices.Delete(w.cuts, i, i+1)
	case verb == "cut":
		return failf("the link is already cut")
	default:
		return failf("the link is not cut")
	}
	w.announceMove("%s %v %v", verb, link.From, link.To)
	if w.TraceTo != nil { // a file must account for each message that a cut link loses
		cut := []trace.Link{}
		for _, from := range w.config.Contacts {
			for _, to := range w.config.Contacts {
				if w.isCut(from, to) {
					cut = append(cut, trace.Link{From: from, To: to})
				}
			}
		}
		w.Recorder.Disturb(w.now(), 0, fmt.Sprint(verb, " ", link.From, " ", link.To), trace.Change{Cut: &cut})
	}
	return nil
}
