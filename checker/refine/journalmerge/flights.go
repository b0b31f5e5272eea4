package journalmerge

import (
	"cmp"
	"hash/maphash"
	"time"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
)

// A trace follows each message by its ID, and says at once if the message is lost. Journals have
// neither IDs nor losses: they only record what each node received. This file closes that gap for
// the merge. It identifies a message by a hash of its sender, receiver and content. And it reads
// ahead in the receiver's journals, to learn whether a message that is sent now will ever arrive.

// key identifies a message by its sender, receiver and content.
type key uint64

var seed = maphash.MakeSeed()

// keyOf returns the key of a message in the encoding of package wire.
func keyOf(from, to paxos.Address, message []byte) key {
	var h maphash.Hash
	h.SetSeed(seed)
	_ = h.WriteByte(byte(from))
	_ = h.WriteByte(byte(to))
	_, _ = h.Write(message)
	return key(h.Sum64())
}

// A flight is a message in flight.
type flight struct {
	id            uint64        // its ID in the trace
	at            time.Duration // when it was sent
	lifetimeIndex int           // the number of earlier lifetimes (runs of the process) of the sender
}

// flights holds the messages in flight. Equal messages are in the order in which they were sent.
type flights map[key][]flight

func (f flights) send(k key, m flight) { f[k] = append(f[k], m) }

// receive removes the first message with this key.
func (f flights) receive(k key) flight {
	list := f[k]
	if len(list) == 1 {
		delete(f, k)
	} else {
		f[k] = list[1:]
	}
	return list[0]
}

// lookaheadLimit is the number of messages that a lookahead holds. A message that is overtaken by
// as many others counts as lost.
const lookaheadLimit = 1 << 20

// A lookahead reads the journals of a node ahead of the merge, to learn which messages it will
// receive.
type lookahead struct {
	self      paxos.Address
	lifetimes []lifetime // the journals that are not yet opened, one for each run of the process
	reader    *journal.Reader
	expected  map[key]int // counts the messages that the node will receive, and that are not yet sent
	pending   int         // the number of messages read ahead and not yet received
}

// fill reads further ahead once half of the known messages have been received.
func (ahead *lookahead) fill() (err error) {
	if ahead.pending > lookaheadLimit/2 {
		return nil
	}
	for ahead.pending < lookaheadLimit {
		if ahead.reader == nil {
			if len(ahead.lifetimes) == 0 {
				return nil
			}
			if ahead.reader, err = journal.Open(ahead.lifetimes[0].path); err != nil {
				return err
			}
			ahead.lifetimes = ahead.lifetimes[1:]
		}
		r, more, err := readRecord(ahead.reader)
		if !more {
			err, ahead.reader = cmp.Or(err, ahead.reader.Close()), nil
		} else if r.Message != nil {
			ahead.expected[keyOf(r.From, ahead.self, r.Message)]++
			ahead.pending++
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// claim reports whether a message that is sent now will be received. If so, that receipt can no
// longer match another message.
func (ahead *lookahead) claim(k key) bool {
	n := ahead.expected[k]
	if n == 1 {
		delete(ahead.expected, k)
	} else if n > 1 {
		ahead.expected[k] = n - 1
	}
	return n > 0
}
