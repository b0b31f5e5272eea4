package member

import (
	"slices"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// This file runs the tables of overrides.go.

// An override is a row of a filterTable: one reason to withhold a message or a timer. To withhold
// is to drop or to delay.
type override[T any] struct {
	name string
	on   []kind // the kinds that the row sees; nil means all

	observe func(*core, T)      // optional: updates the facts that when reads
	when    func(*core, T) bool // reports whether to withhold, and has no effect
	instead func(*core, T)      // optional: acts on what is withheld

	until string // what ends the override
}

// A filterTable has the overrides of one place on the way of messages or timers. The order of the
// rows matters, because the rows after one that withholds do not see the message or the timer.
type filterTable[T any] struct {
	rows   []override[T]
	kindOf func(T) kind
	byKind [kindCount][]*override[T] // in the order of rows
}

func newFilterTable[T any](kindOf func(T) kind, rows []override[T]) *filterTable[T] {
	t := &filterTable[T]{rows: rows, kindOf: kindOf}
	for k := range kindCount {
		for i, row := range rows {
			if row.on == nil || slices.Contains(row.on, k) {
				t.byKind[k] = append(t.byKind[k], &rows[i])
			}
		}
	}
	return t
}

// withholds reports whether a row withholds x, and runs that row's action.
func (t *filterTable[T]) withholds(m *core, x T) bool {
	for _, row := range t.byKind[t.kindOf(x)] {
		if row.observe != nil {
			row.observe(m, x)
		}
		if row.when(m, x) {
			if row.instead != nil {
				row.instead(m, x)
			}
			m.env.ReportOverride(row.name)
			return true
		}
	}
	return false
}

// An overrideSummary is what every override has, even one without a filter.
type overrideSummary struct{ name, until string }

func (t *filterTable[T]) summaries() (list []overrideSummary) {
	for _, row := range t.rows {
		list = append(list, overrideSummary{row.name, row.until})
	}
	return list
}

// A kind is a type of message or timer that some row singles out.
type kind uint8

const (
	kindOther kind = iota

	kindPropose
	kindPrepare
	kindPromise
	kindAccept
	kindActive
	kindStalled
	kindJoin
	kindWelcome
	kindAsk
	kindTold

	kindRetransmit
	kindFollowTimeout
	kindCheckpointTimeout

	kindCount
)

func kindOfPart(in *peermsg.Part) kind     { return kindOfMessage(in.Paxos) }
func kindOfEnvelope(e paxos.Envelope) kind { return kindOfMessage(e.Message) }
func kindOfPropose(paxos.Propose) kind     { return kindPropose }

func kindOfMessage(message paxos.Message) kind {
	switch message.(type) {
	case paxos.Propose:
		return kindPropose
	case paxos.Prepare:
		return kindPrepare
	case paxos.Promise:
		return kindPromise
	case paxos.Accept:
		return kindAccept
	case paxos.Active:
		return kindActive
	case paxos.Stalled:
		return kindStalled
	case paxos.Join:
		return kindJoin
	case paxos.Welcome:
		return kindWelcome
	case paxos.Ask:
		return kindAsk
	case paxos.Told:
		return kindTold
	}
	return kindOther
}

func kindOfTimer(t paxos.Timer) kind {
	switch t.Kind {
	case paxos.Retransmit:
		return kindRetransmit
	case paxos.FollowTimeout:
		return kindFollowTimeout
	case paxos.CheckpointTimeout:
		return kindCheckpointTimeout
	}
	return kindOther
}
