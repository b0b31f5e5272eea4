package fullsim

import (
	"context"
	"errors"
	"strconv"
	"time"

	"multipaxos/impl/member"
)

// addReader starts a client that reads at one node until the workload ends.
func (w *world) addReader(n *node) {
	w.goDo(func() {
		lastSuccess := w.now
		for !w.drained() {
			// The next read often starts while the quorum round of another is in flight.
			if w.random.IntN(2) == 0 {
				w.wait(1 + w.upTo(w.Delay))
			} else {
				w.wait(w.upTo(250*time.Millisecond) + w.Pause + w.Sustain/2)
			}
			age := time.Duration(0)
			if w.random.IntN(2) == 0 {
				age = w.upTo(w.Stale)
			}
			timeout, _ := w.timeout()
			if err := w.read(n, "q", age, timeout); err == nil {
				lastSuccess = w.now
			} else if !errors.Is(err, context.DeadlineExceeded) {
				w.wait(100 * time.Millisecond)
			} else if since := w.now - w.Silence; timeout == w.Patience && lastSuccess < since && n.healthy() &&
				w.faults == 0 && w.calmSince(since) {
				w.violate(propertyProgress, "no read at %v has succeeded for %v. %s", n.id, w.now-lastSuccess,
					w.describe())
			}
		}
	})
}

// read makes one query, and checks that its result is no older than age.
func (w *world) read(n *node, prefix string, age, timeout time.Duration) error {
	w.lastQuery++
	name, q, called := prefix+strconv.Itoa(w.lastQuery), &query{server: n.server}, w.now
	w.queries[name] = q
	input, output, method, minCount := name, "", "Read", w.acknowledged()
	if w.Workload != nil {
		input += " " + w.Workload.Read
	}
	if age > 0 {
		method, minCount = "ReadWithin", w.acknowledgedBefore(w.now-age)
	}
	err := n.call(method, timeout, func(ctx context.Context, m *member.Member) (err error) {
		s, reads := q.server, m.Status().Reads
		if w.noteInput(len(input)); age > 0 {
			freshAt := s.freshAt
			output, err = m.ReadWithin(ctx, input, age)
			w.checkServedLocally(w.running.call, freshAt, age)
		} else if output, err = m.Read(ctx, input); err == nil {
			s.freshAt = max(s.freshAt, called)
		}
		if err == nil {
			w.checkReflected(ctx, m, "Reads", func(s member.Status) bool { return s.Reads > reads })
		}
		return err
	})
	if errors.Is(err, context.DeadlineExceeded) {
		q.cancelled, q.turns = w.now, q.server.turns
		return err
	}
	if delete(w.queries, name); w.Minimal && errors.Is(err, member.ErrNoReader) {
		return nil
	} else if err != nil {
		return err
	}
	w.stats.Reads++
	count, ok := w.parseOutput(n, name, output, called)
	if !ok {
		return nil
	}
	w.commit(q.saw, propertyLinearizable, "a read")
	if count < minCount && age > 0 {
		w.violate(propertyStaleness, "a read at %v sees %d commands, but %d were acknowledged over %v before it", n.id,
			count, minCount, age)
	} else if count < minCount {
		w.violate(propertyLinearizable, "a read at %v sees %d commands, but %d were acknowledged before it", n.id,
			count, minCount)
	}
	w.acknowledge(count)
	return nil
}

// checkServedLocally checks that a call of ReadWithin has not waited for a majority, if the member
// had contacted one recently enough. Such a call needs one iteration of the event loop, or a few
// more if the state machine is slow.
func (w *world) checkServedLocally(c *call, freshAt, age time.Duration) {
	s := c.server
	isFresh := freshAt != 0 && c.takenAt != 0 && c.takenAt-freshAt <= age
	if isFresh && s.turns > c.turns+2 && w.ApplyTime == 0 && s.slowWaits+s.restores == 0 && s.node.resumedAt == 0 {
		w.violate(propertyStaleness, "ReadWithin at %v waits for %v, although a read has succeeded %v before it",
			s.node.id, w.now-c.started, c.started-freshAt)
	}
}

// watchStatus follows Member.Watch, and sometimes takes its time with a status. It reports whether
// the timeout has ended that, and not the member.
func (w *world) watchStatus(s *server, timeout time.Duration) (timedOut bool) {
	n := s.node
	var last member.Status
	err := n.call("Watch", timeout, func(ctx context.Context, m *member.Member) error {
		for status := range m.Watch(ctx) {
			if last.Error != "" || status.Slot < last.Slot {
				w.violate(propertyStatus, "Watch at %v yields slot %d after slot %d and error %q", n.id, status.Slot,
					last.Slot, last.Error)
			}
			if last, s.watched = status, status; w.random.IntN(8) == 0 {
				s.watcherIsBusy = true
				w.wait(w.upTo(w.leaderTimeout() / 4))
				s.watcherIsBusy = false
			}
		}
		timedOut = ctx.Err() != nil
		return nil
	})
	if err == nil && last.Error == "" && !timedOut {
		w.violate(propertyStatus, "Watch at %v has ended without the member's error", n.id)
	}
	return timedOut
}
