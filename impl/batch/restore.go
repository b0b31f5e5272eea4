package batch

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"multipaxos/impl/paxos"
)

// This file reads the snapshots that snapshot.go writes.

// Restore replaces the state with that of a snapshot. After an error the sessions are unchanged. It
// does nothing if this machine has just stored the snapshot in its Keeper, so bootstrapping a large
// state needs no second instance.
func (m *Machine) Restore(snapshot string) error {
	if m.keeper != nil {
		if m.kept != "" && m.kept == snapshot {
			return nil
		}
		if kept, err := m.keeper.OpenState(snapshot); err != nil {
			return err
		} else if kept != nil {
			defer kept.Close()
			err := m.RestoreFrom(kept)
			// The file's checksum is verified at its end, where a state machine need not look.
			_, corrupt := io.Copy(io.Discard, kept)
			return cmp.Or(corrupt, err)
		}
	}
	return m.restore(&reader{rest: snapshot})
}

// RestoreFrom implements Streamer.
func (m *Machine) RestoreFrom(snapshot io.Reader) error { return m.restore(&reader{more: snapshot}) }

func (m *Machine) restore(r *reader) error {
	protocol, version := r.head()
	sessions := r.sessionTable(protocol)
	if r.err != nil {
		return r.err
	}
	if r.failed != "" {
		return fmt.Errorf("invalid snapshot: expected %s", r.failed)
	}
	if err := knows(m.inner, version); err != nil {
		return err
	}
	if err := begin(m.inner, version); err != nil {
		return err
	}
	if err := r.restoreInner(m.inner); err != nil {
		return err
	}
	// The sessions are replaced last, so that an error leaves them as they were.
	*m = Machine{inner: m.inner, version: version, sessions: sessions,
		watcher: m.watcher, executed: m.executed, keeper: m.keeper}
	return nil
}

// Bootstrap gives a new Machine the initial state of a cluster: session protocol 2 with a random
// seed and, unless snapshot is nil, the inner machine restored from a snapshot of the given
// version.
func (m *Machine) Bootstrap(seed, version uint64, snapshot io.Reader) error {
	m.sessions.protocol, m.sessions.seed = 2, seed
	if m.err != nil || snapshot == nil {
		return m.err
	}
	if err := knows(m.inner, version); err != nil {
		return err
	}
	if version != m.version {
		if err := begin(m.inner, version); err != nil {
			return err
		}
		m.version = version
	}
	return RestoreFrom(m.inner, snapshot)
}

// head reads the session protocol of a snapshot and the version of the inner machine.
func (r *reader) head() (protocol int, version uint64) {
	switch r.byte() {
	case formatPlain:
		return 1, 1
	case formatVersioned:
		if version = r.number(); version == sessionUpgrade {
			return 2, r.number()
		}
		return 1, version
	}
	r.fail("format 1 or 2")
	return 0, 0
}

func (r *reader) sessionTable(protocol int) sessionTable {
	t, readSession := newSessionTable(), r.protocol1Session
	if protocol == 2 {
		t.protocol, t.seed, readSession = 2, r.number(), r.session
	}
	t.opened = r.number()
	for range r.count(MaxSessions) {
		s := readSession()
		// Otherwise two sessions could have the same ID, now or when open reaches it.
		if t.byID[s.id] != nil || s.id == 0 || !t.issued(s.id) {
			r.fail("distinct sessions that were opened")
		}
		t.add(s)
	}
	return t
}

func (r *reader) session() *session {
	return &session{id: r.number(), low: r.number(), evicted: r.number(), responses: r.responses(r.response)}
}

func (r *reader) response() response {
	next := response{seq: r.number()}
	next.Output, next.digest, next.Status = r.text(), r.number(), Status(r.byte())
	if next.Status != Executed && next.Status != Literal {
		r.fail("the status of an executed command")
	}
	return next
}

func (r *reader) responses(readOne func() response) (list []response) {
	for range r.count(MaxAhead) {
		next := readOne()
		if n := len(list); n > 0 && next.seq <= list[n-1].seq {
			r.fail("responses in ascending order")
		}
		if r.failed != "" {
			break
		}
		next.Output = strings.Clone(next.Output) // a substring would pin the snapshot
		list = append(list, next)
	}
	return list
}

// restoreInner restores the inner machine from the rest of the input.
func (r *reader) restoreInner(m paxos.Machine) error {
	if r.more == nil {
		return protect("Restore", func() error { return m.Restore(r.rest) })
	}
	return RestoreFrom(m, sized{io.MultiReader(strings.NewReader(r.rest), r.more), sizeOf(r.more)})
}
