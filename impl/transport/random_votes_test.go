package transport

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// This file has the operations and properties of TestRandomOperations that concern vote reports.

// A directory is the data directory on which a node runs.
type directory struct {
	Votes
	copies []Votes // the state at each earlier start

	crashed bool   // the last process has had no chance to save its peers' reports
	saved   []byte // the file that it left in that case

	damaged, unchecked []byte // the last such files, which stay until a report changes
}

func isOlder(v, than Votes) bool { return v.Disk != 0 && v.Disk == than.Disk && v.Last < than.Last }

// catchUp makes an old copy as recent as any other.
func (d *directory) catchUp() {
	for _, c := range d.copies {
		if isOlder(d.Votes, c) {
			d.Votes = c
		}
	}
}

func (h *harness) vote(a paxos.NodeID) {
	synctest.Wait()
	h.locked(func() {
		if h.disks[a].Disk != 0 {
			h.disks[a].Last += pick[paxos.Slot](h, 1, 1, 20)
		}
	})
}

// changeDirectory sometimes gives a stopped node an old copy, a new directory, or none.
func (h *harness) changeDirectory(a paxos.NodeID) {
	d := &h.disks[a]
	next := d.Votes
	d.copies = append(d.copies, d.Votes)
	switch n := h.IntN(12); {
	case n < 2 && next.Last > 0:
		next.Last--
	case n == 2:
		next = pick(h, d.copies...)
	case n == 3 || next.Disk == 0:
		next = Votes{paxos.DiskID(1 + h.IntN(1000)), paxos.Slot(h.IntN(20))}
	}
	if next.Disk != d.Disk {
		// Reports of two directories that arrive at the same time would have no known order.
		h.Reset(host(a))
		h.Reset(host(1))
		synctest.Wait()
	}
	h.locked(func() { d.Votes = next })
}

// overtakeHandshake makes p dial b again, and lets a later report arrive on the other connection
// before the reply does.
func (h *harness) overtakeHandshake(p *process, b paxos.NodeID, bulk bool) {
	h.locked(func() {
		if l := h.only(p.views[b].out, bulk, (*link).sending); l != nil {
			p.views[b].replyDelay = 800 * time.Millisecond
			closeWrite(l.raw)
		}
	})
	time.Sleep(100 * time.Millisecond)
	h.vote(b)
	time.Sleep(800 * time.Millisecond)
}

// reports is what a process has heard about a peer's votes.
type reports struct {
	history []timedReport // each change of the latest report
	settled Votes         // the latest report when the transport was last idle
	kept    int           // the first entry of history that may be in the file after the process
}

type timedReport struct {
	Votes
	at time.Time
}

// A reportRange bounds the report that a transport holds, which records one after the tap has seen
// it.
type reportRange struct{ low, high Votes }

func (r *reports) latest() Votes {
	return r.history[len(r.history)-1].Votes
}

func (r *reports) reportRange() reportRange {
	if r.settled.Disk != r.latest().Disk {
		return reportRange{high: r.latest()}
	}
	return reportRange{r.settled, r.latest()}
}

func (r *reports) hear(v Votes) {
	if v.Disk != 0 && v != r.latest() && !isOlder(v, r.latest()) {
		r.history = append(r.history, timedReport{v, time.Now()})
	}
}

// judge reports whether the handshake of a process must, and whether it may, be rejected. The two
// differ if something else has happened at the same time.
func (v *view) judge(h *harness, q *process, votes Votes) (must, may bool) {
	known, rival := v.reportRange(), v.hasRival(q)
	admitted := slices.ContainsFunc(v.in, func(l *link) bool { return l.dialer == q }) ||
		slices.ContainsFunc(v.out, func(l *link) bool { return l.listener == q && !l.established.IsZero() })
	if admitted && !q.stopped && !v.hasRivalSince(q, q.started) {
		if isOlder(votes, known.high) {
			h.Reach("overtaken report")
		}
		return false, false
	}
	return isOlder(votes, known.low) && !admitted, isOlder(votes, known.high) || rival
}

// hasRival reports whether another process of q's node is connected, or was a moment ago.
func (v *view) hasRival(q *process) bool { return v.hasRivalSince(q, time.Now()) }

func (v *view) hasRivalSince(q *process, since time.Time) bool {
	isOpen := func(closed time.Time) bool { return closed.IsZero() || !closed.Before(since) }
	return slices.ContainsFunc(v.out, func(l *link) bool {
		return l.listener != q && l.acceptance != nil && isOpen(l.dialerClosed)
	}) || slices.ContainsFunc(v.owner.accepted, func(l *link) bool {
		return l.dialer != nil && l.dialer != q && l.dialer.id == q.id && (isOpen(l.listenerClosedAt) || l.inReceive)
	})
}

func (h *harness) votesFile(a paxos.NodeID) string { return filepath.Join(h.dir, a.String()) }

// obstructSaving makes the file unwritable while a report of b changes.
func (h *harness) obstructSaving(a, b paxos.NodeID) {
	require.NoError(h.t, os.Mkdir(h.votesFile(a)+".tmp", 0o700))
	h.vote(b)
	synctest.Sleep(2 * time.Second)
	require.NoError(h.t, os.Remove(h.votesFile(a)+".tmp"))
	time.Sleep(time.Second)
}

// keepReports decides whether a process that is about to stop crashes. If so, its file may lack the
// reports of the last second.
func (p *process) keepReports() {
	d := &p.h.disks[p.id]
	if d.crashed = p.h.IntN(2) == 0; d.crashed {
		d.saved, _ = os.ReadFile(p.h.votesFile(p.id)) // There may be none yet.
	}
	p.h.locked(func() {
		for b := range p.views {
			v := &p.views[b]
			for i, r := range v.history {
				if !d.crashed || time.Since(r.at) > time.Second {
					v.kept = i
				}
			}
		}
	})
}

var (
	savedChecksum = regexp.MustCompile(`,"crc":"\w*"`)
	savedDigit    = regexp.MustCompile(`\d`)
)

// disturbReports sometimes damages a stopped node's file, or removes its checksums. It
// reports whether the file is damaged, now or from before.
func (h *harness) disturbReports(a paxos.NodeID) bool {
	d := &h.disks[a]
	data := d.saved
	if !d.crashed {
		data, _ = os.ReadFile(h.votesFile(a)) // There may be none yet.
	}
	if d.damaged != nil && bytes.Equal(data, d.damaged) {
		writeFile(h.t, h.votesFile(a), data)
		return true
	}
	d.damaged = nil
	switch n := h.IntN(8); {
	case data == nil:
		require.NoError(h.t, os.RemoveAll(h.votesFile(a)))
		return false
	case n == 0 || bytes.Equal(data, d.unchecked): // Nothing protects such a file against damage.
		data = savedChecksum.ReplaceAll(data, nil)
		d.unchecked = data
	case n == 1:
		data = data[:h.IntN(len(data))]
		d.damaged = data
	case n == 2:
		data[h.IntN(len(data))] ^= 1 << h.IntN(8)
		d.damaged = data
	case n == 3 && savedDigit.Match(data): // Most other flips are syntax errors.
		data[pick(h, savedDigit.FindAllIndex(data, -1)...)[0]] ^= 1 << h.IntN(3)
		d.damaged = data
	}
	if writeFile(h.t, h.votesFile(a), data); d.damaged != nil {
		h.Reach("damaged reports")
	}
	return d.damaged != nil
}

// checkLoadedReports checks that a new process knows what its predecessor knew. A damaged file may
// lose reports, but must not change one.
func (p *process) checkLoadedReports(previous *process, damaged bool) {
	for b := range p.views {
		got := p.savedVotes[paxos.NodeID(b)].Votes
		allowed := []timedReport{{}}
		if previous != nil {
			allowed = previous.views[b].history[previous.views[b].kept:]
		}
		heard := slices.ContainsFunc(allowed, func(r timedReport) bool { return r.Votes == got })
		p.h.check(heard || damaged && got == Votes{}, "%v has loaded the report %v of N%d, but had heard %+v",
			p.id, got, b, allowed)
		if got.Disk != 0 {
			p.h.Reach("saved report")
		}
		p.views[b].history, p.views[b].settled = []timedReport{{Votes: got}}, got
	}
}
