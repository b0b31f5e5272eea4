package journal

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
	"multipaxos/internal/testutil/testenv"
)

var errInjected = errors.New("injected failure")

// A faultyFile is a File in memory. A write that fails keeps any part of its bytes.
type faultyFile struct {
	random      *rand.Rand
	failOneIn   int // 0 if nothing fails
	data        []byte
	failures    int
	truncations int // to size 0
	closed      bool
}

func (f *faultyFile) fails() bool {
	// One failure makes the next likely, as on a full disk.
	if f.failOneIn > 0 && f.random.IntN(f.failOneIn) == 0 || f.failures > 0 && f.random.IntN(3) == 0 {
		f.failures++
		return true
	}
	return false
}

func (f *faultyFile) Write(b []byte) (n int, err error) {
	if n = len(b); f.fails() {
		n, err = pick(f.random, 0, f.random.IntN(n), n-1, n), errInjected
	}
	f.data = append(f.data, b[:n]...)
	return n, err
}

func (f *faultyFile) Truncate(size int64) error {
	if f.fails() {
		return errInjected
	}
	if f.data = f.data[:size]; size == 0 {
		f.truncations++
	}
	return nil
}

func (f *faultyFile) Close() error {
	f.closed = true
	return nil
}

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// A model is what a journal may contain.
type model struct {
	header  Header
	records []Record
	flushed int // this many records must be readable
	calls   uint64
	founded bool // Restart may not follow
}

// add records something at random.
func (m *model) add(t *testing.T, random *rand.Rand, r *Recorder, large bool) {
	number := func() uint64 { return random.Uint64() >> random.IntN(64) }
	size := pick(random, 0, 1, 127, 128, random.IntN(300))
	if large && random.IntN(4) == 0 {
		size = fullBlock/pick(random, 1, 2) - random.IntN(40)
	}
	text := strings.Repeat(pick(random, "a", "\x00", "\xff"), size)
	node := paxos.Address(1 + random.IntN(int(paxos.MaxAddress)))
	out := &paxos.Out{Answers: []paxos.Answer{{Seq: number()}}}
	at, sum := time.Unix(0, int64(number()>>2)), new(Summer).Sum(out) // The clock may go back.
	want := Record{At: at}
	switch kind(1 + random.IntN(int(contacts))) {
	case started, ended:
		want.Durable, want.Contacts, want.Sum = &paxos.Durable{Disk: paxos.DiskID(number())}, m.header.Contacts, sum
		want.Founds = random.IntN(4) == 0
		m.founded = m.founded || want.Founds
		r.Started(at, want.Durable, want.Founds, out)
	case received:
		message := paxos.Decision{Slot: paxos.Slot(number()), Proposal: paxos.Proposal{Caller: node, Input: text}}
		want.From, want.Message, want.Sum = node, wire.AppendMessage(nil, message), sum
		r.Received(at, node, message, out)
	case fired:
		want.Timer, want.Sum = &paxos.Timer{Role: paxos.RoleID(number()), Kind: paxos.Retransmit}, sum
		r.Fired(at, *want.Timer, out)
	case invoked:
		want.Invoked, want.Sum = &Command{paxos.ClientID(number()), number(), text}, sum
		r.Invoked(at, want.Invoked.Client, want.Invoked.Seq, text, out)
	case cancelled:
		want.Cancelled = &Command{paxos.ClientID(number()), number(), ""}
		r.Cancelled(at, want.Cancelled.Client, want.Cancelled.Seq)
	case synced:
		want.Synced = true
		r.Synced(at)
	case removed:
		want.Removed, want.Sum = node, sum
		r.Removed(at, node, out)
	case written:
		want.Written, want.Sum = paxos.Slot(number()), sum
		r.Written(at, want.Written, 7, out)
	case read:
		want.Read, want.Sum = number(), sum
		if want.Ahead = random.IntN(2) == 0; want.Ahead {
			r.AskedAhead(at, want.Read, out)
		} else {
			r.BeganRead(at, want.Read, out)
		}
	case called:
		m.calls++
		want.Call = &Call{Number: m.calls, RequestID: number(), Query: random.IntN(2) == 0, Input: text}
		if got := r.Called(at, *want.Call); r.err == nil {
			require.Equal(t, m.calls, got)
		} else {
			require.Zero(t, got)
		}
	case responded:
		want.Response = &Response{Number: number() | 1, Session: number(), Seq: number(), Status: 3, Output: text}
		r.Responded(at, *want.Response)
	case contacts:
		want.Contacts = []paxos.Address{node, 1}
		r.ContactsChanged(at, want.Contacts)
	}
	m.records = append(m.records, want)
}

// requirePrefix reads a journal, which must hold a prefix of the model's records. It returns their
// number, and the reason in the final record if there is one.
func (m *model) requirePrefix(t *testing.T, path string, data []byte, calls bool) (n int, ended string) {
	require.NoError(t, os.WriteFile(path, data, 0o644))
	r, err := Open(path)
	require.NoError(t, err)
	defer r.Close()
	require.Equal(t, m.header, r.Header())
	if calls {
		r.IncludeCalls()
	}
	for {
		for !calls && n < len(m.records) && m.records[n].IsCall() {
			n++
		}
		got, err := r.Next()
		if err == io.EOF {
			return n, ended
		}
		require.NoError(t, err)
		require.Empty(t, ended, "a record follows the final one")
		if ended = got.Ended; ended == "" {
			require.Less(t, n, len(m.records))
			require.Equal(t, m.records[n], got, "record %d", n)
			n++
		}
	}
}

// TestRandomRecordsReadBackAsPrefix records random sequences in files that fail and reach their
// limit. A journal must keep everything that was flushed, and may stop only for a cause.
func TestRandomRecordsReadBackAsPrefix(t *testing.T) {
	seeds := 4000
	if !testenv.AtLeast(testenv.CI) {
		seeds = 400
	}
	path := filepath.Join(t.TempDir(), "random"+Suffix)
	for seed := range seeds {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { recordAtRandom(t, uint64(seed), path) }) {
			break
		}
	}
}

func recordAtRandom(t *testing.T, seed uint64, path string) {
	random := rand.New(rand.NewPCG(seed, 0))
	file := &faultyFile{random: random, failOneIn: pick(random, 0, 0, 8, 40)}
	large, limit := seed%50 == 0, pick(random, DefaultLimit, int64(random.IntN(3000)+1))
	if large {
		limit = pick(random, DefaultLimit, 3*fullBlock)
	}
	m := model{header: header}
	requireCause := func(err error) {
		if !errors.Is(err, ErrLimit) {
			require.ErrorIs(t, err, errInjected)
			return
		}
		require.Greater(t, m.maxSize(), limit, "recording stopped below the limit")
	}
	requireNoHeader := func() {
		require.NoError(t, os.WriteFile(path, file.data, 0o644))
		if r, err := Open(path); err == nil {
			require.NoError(t, r.Close())
			m.requirePrefix(t, path, file.data, true)
		} else {
			require.ErrorIs(t, err, errNoHeader)
		}
	}
	r, err := New(file, m.header, limit)
	if err != nil {
		requireCause(err)
		require.True(t, file.closed)
		requireNoHeader()
		return
	}
	for range random.IntN(60) {
		switch n := random.IntN(30); {
		case n == 0 && !m.founded && r.err == nil:
			before, truncations := m, file.truncations
			m = model{header: header}
			m.header.Contacts = []paxos.Address{2, 3}
			if r.Restart(m.header.Contacts); file.truncations == truncations {
				m = before // The file could not be truncated.
			} else if r.err != nil {
				requireCause(r.err)
				requireNoHeader()
				return
			}
		case n < 8:
			if err := r.Flush(); err != nil {
				requireCause(err)
				break
			}
			require.Zero(t, file.failures, "Flush hid a failure")
			require.LessOrEqual(t, int64(len(file.data)), limit)
			m.flushed = len(m.records)
		default:
			m.add(t, random, r, large)
			require.Less(t, len(r.block), 2*fullBlock+100, "records pile up in memory")
		}
	}
	stopped := r.Flush()
	if stopped == nil {
		require.Zero(t, file.failures, "Flush hid a failure")
		m.flushed = len(m.records)
	} else {
		requireCause(stopped)
	}
	require.Equal(t, stopped == nil || errors.Is(stopped, ErrLimit), r.Close() == nil)
	require.True(t, file.closed)

	n, ended := m.requirePrefix(t, path, file.data, true)
	require.GreaterOrEqual(t, n, m.flushed, "flushed records are lost")
	switch {
	case stopped == nil:
		require.Empty(t, ended)
	case errors.Is(stopped, ErrLimit) && file.failures == 0:
		require.Equal(t, ErrLimit.Error(), ended)
		require.Less(t, int64(len(file.data)), limit+100)
	case errors.Is(stopped, errInjected) && file.failures == 1:
		require.Equal(t, errInjected.Error(), ended)
	}

	// A power failure may cut the file anywhere after its header.
	start := len(magic) + blockHead + len(appendHeader(nil, &m.header))
	m.requirePrefix(t, path, file.data[:start+random.IntN(len(file.data)-start+1)], random.IntN(2) == 0)
}

// maxSize returns the size of a journal without failures that has a block for each record.
func (m *model) maxSize() int64 {
	const overhead = 70 // a block's head, and a record's header and numbers
	size := len(magic) + blockHead + len(appendHeader(nil, &m.header))
	for _, r := range m.records {
		size += overhead + len(r.Message)
		switch {
		case r.Invoked != nil:
			size += len(r.Invoked.Input)
		case r.Call != nil:
			size += len(r.Call.Input)
		case r.Response != nil:
			size += len(r.Response.Output)
		}
	}
	return int64(size)
}
