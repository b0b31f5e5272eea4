package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/kv"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

var (
	config = paxos.Config{ID: 7, Members: []paxos.Address{1, 2, 3}, NewMachine: func() paxos.Machine {
		return kv.New()
	}, CheckpointEvery: 4, CheckpointBytes: 9, Window: 2}
	header = HeaderOf(&config, "shop", 2, "kv")
)

func at(ms int) time.Time { return time.Unix(100, 0).Add(time.Duration(ms) * time.Millisecond) }

// record writes a journal with one record of each kind, and returns its path.
func record(t testing.TB, limit int64) string {
	dir := t.TempDir()
	r, err := Create(dir, header, limit)
	require.NoError(t, err)
	d, out := paxos.Durable{Disk: 5}, paxos.Out{}
	n := paxos.NewNode(&config, 2, d, false, &out)
	r.Started(at(0), &d, false, &out)
	assert.NoError(t, r.Flush())
	out.Reset()
	n.Invoke(9, 1, kv.Put("x", "1"), &out)
	r.Invoked(at(1), 9, 1, kv.Put("x", "1"), &out)
	n.Cancel(9, 1)
	r.Cancelled(at(2), 9, 1)
	out.Reset()
	decision := paxos.Decision{Slot: 3, Proposal: paxos.NoopProposal}
	require.NoError(t, n.Receive(paxos.Envelope{Config: 7, From: 1, To: 2, Message: decision}, &out))
	r.Received(at(1), 1, decision, &out) // the clock went back
	r.Synced(at(4))
	r.Fired(at(5), paxos.Timer{Role: 1, Kind: paxos.Retransmit}, &out)
	r.Removed(at(6), 3, &out)
	r.Written(at(7), 4, SumText("kv 1"), &out)
	r.BeganRead(at(8), 1<<40, &out)
	assert.NoError(t, r.Close())
	return onlyFile(t, dir)
}

func onlyFile(t testing.TB, dir string) string {
	files, err := filepath.Glob(filepath.Join(dir, "N2-*"+Suffix))
	require.NoError(t, err)
	require.Len(t, files, 1)
	return files[0]
}

func readAll(t testing.TB, path string) (records []Record, err error) {
	r, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	assert.Equal(t, header, r.Header())
	for {
		next, err := r.Next()
		if err == io.EOF {
			return records, nil
		}
		if err != nil {
			return records, err
		}
		next.Message = append([]byte(nil), next.Message...)
		records = append(records, next)
	}
}

func TestRoundTrip(t *testing.T) {
	records, err := readAll(t, record(t, 0))
	require.NoError(t, err)
	require.Len(t, records, 9)
	for i, ms := range []int{0, 1, 2, 1, 4, 5, 6, 7, 8} {
		assert.True(t, at(ms).Equal(records[i].At), i)
	}
	assert.Equal(t, &paxos.Durable{Disk: 5}, records[0].Durable)
	assert.Equal(t, &Command{9, 1, kv.Put("x", "1")}, records[1].Invoked)
	assert.Equal(t, &Command{9, 1, ""}, records[2].Cancelled)
	m, _, err := wire.ReadMessage(records[3].Message)
	require.NoError(t, err)
	assert.Equal(t, paxos.Decision{Slot: 3}, m)
	assert.Equal(t, paxos.Address(1), records[3].From)
	assert.True(t, records[4].Synced)
	assert.Equal(t, &paxos.Timer{Role: 1, Kind: paxos.Retransmit}, records[5].Timer)
	assert.Equal(t, paxos.Address(3), records[6].Removed)
	assert.Equal(t, records[5].Sum, records[6].Sum)
	assert.Equal(t, paxos.Slot(4), records[7].Written)
	assert.Equal(t, uint64(1<<40), records[8].Read)
	assert.NotEqual(t, records[0].Sum, records[3].Sum,
		"a step that sends must have a different checksum from one that does nothing")
}

func TestVersionThatNoReleaseWroteIsRefused(t *testing.T) {
	_, err := Open("testdata/v2.journal")
	require.ErrorContains(t, err, "wire version 2 is not supported: the oldest is 3")
}

// Each part of a step's effects changes its checksum.
func TestSumCoversAllEffects(t *testing.T) {
	effects := func() *paxos.Out {
		return &paxos.Out{
			Writes: []paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: 1, Leader: 2}}},
			Messages: []paxos.Envelope{{From: 2, To: 1, Message: paxos.Decision{Slot: 3}},
				{From: 2, To: 3, Message: paxos.Decision{Slot: 3}}},
			Answers: []paxos.Answer{{ClientID: 4, Seq: 5, Slot: 3, Output: "ok"}},
		}
	}
	sums := map[uint32]string{}
	for part, change := range map[string]func(out *paxos.Out){
		"nothing": func(out *paxos.Out) {},
		"write": func(out *paxos.Out) {
			out.Writes[0] = paxos.Promised{BallotNum: paxos.Ballot{N: 2, Leader: 2}}
		},
		"write count":     func(out *paxos.Out) { out.Writes = nil },
		"message":         func(out *paxos.Out) { out.Messages[0].Message = paxos.Decision{Slot: 4} },
		"first receiver":  func(out *paxos.Out) { out.Messages[0].To = 2 },
		"second receiver": func(out *paxos.Out) { out.Messages[1].To = 2 },
		"message count":   func(out *paxos.Out) { out.Messages = out.Messages[:1] },
		"client":          func(out *paxos.Out) { out.Answers[0].ClientID++ },
		"sequence number": func(out *paxos.Out) { out.Answers[0].Seq++ },
		"slot":            func(out *paxos.Out) { out.Answers[0].Slot++ },
		"output":          func(out *paxos.Out) { out.Answers[0].Output = "no" },
		"response count":  func(out *paxos.Out) { out.Answers = nil },
	} {
		out := effects()
		change(out)
		sum := new(Summer).Sum(out)
		assert.Empty(t, sums[sum], "changing the %s gives a checksum that is not unique", part)
		sums[sum] = part
	}
}

// The checksum of a step that writes a checkpoint depends on all of the state.
func TestSumWrittenCoversState(t *testing.T) {
	sum := func(s paxos.State) uint32 {
		out := paxos.Out{Writes: []paxos.Write{paxos.Checkpointed{Slot: 3, First: 1, State: s}}}
		defer func() { assert.Equal(t, s, out.Writes[0].(paxos.Checkpointed).State, "SumWritten modified the step") }()
		return new(Summer).SumWritten(&out, SumText(s.Machine))
	}
	large := strings.Repeat("account ", 1000)
	sums := []uint32{sum(paxos.State{}), sum(paxos.State{Machine: large}), sum(paxos.State{Machine: large + "1"}),
		sum(paxos.State{Machine: "1" + large}), sum(paxos.State{Machine: large, Voters: paxos.Voters{{Address: 1}}})}
	for i, s := range sums {
		assert.NotContains(t, sums[:i], s)
	}
}

func TestTruncatedJournalYieldsCompleteBlocks(t *testing.T) {
	path := record(t, 0)
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	seen := map[int]bool{}
	for n := range whole {
		require.NoError(t, os.WriteFile(path, whole[:n], 0o644))
		records, err := readAll(t, path)
		if err != nil {
			assert.ErrorContains(t, err, path, "byte %d", n)
			assert.Len(t, seen, 0, "byte %d: a shorter prefix was readable", n)
			continue
		}
		seen[len(records)] = true
	}
	assert.Equal(t, map[int]bool{0: true, 1: true}, seen, "the last block has all but the first record")
}

// readToEnd returns the error that ends the reading of a journal, and what the Reader has ignored.
func readToEnd(t *testing.T, path string, content []byte) (ignored string, err error) {
	require.NoError(t, os.WriteFile(path, content, 0o644))
	r, err := Open(path)
	if err != nil {
		return "", err
	}
	defer r.Close()
	for err == nil {
		_, err = r.Next()
	}
	return r.Ignored(), err
}

func TestDamageIsNotTakenForTheEnd(t *testing.T) {
	path := record(t, 0)
	whole, err := os.ReadFile(path)
	require.NoError(t, err)
	lastBlock := 0
	for at := len(magic); at < len(whole); at += blockHead + int(binary.LittleEndian.Uint32(whole[at:])) {
		lastBlock = at
	}

	for i := range whole {
		damaged := map[string][]byte{
			"flipped bit":      slices.Concat(whole[:i], []byte{whole[i] ^ 0x10}, whole[i+1:]),
			"zeros to the end": slices.Concat(whole[:i], make([]byte, len(whole)-i)),
		}
		if i < lastBlock { // The last block would look torn.
			damaged["dropped byte"] = slices.Concat(whole[:i], whole[i+1:])
			damaged["flipped bit and a kill"] = damaged["flipped bit"][:len(whole)-1]
		}
		for damage, content := range damaged {
			if _, err := readToEnd(t, path, content); !bytes.Equal(content, whole) {
				assert.ErrorContains(t, err, path, "%s at byte %d", damage, i)
				assert.NotErrorIs(t, err, errNoHeader, "%s at byte %d", damage, i)
			}
		}
	}

	for size := lastBlock; size <= len(whole); size++ {
		ignored, err := readToEnd(t, path, whole[:size])
		require.Equal(t, io.EOF, err)
		if size == lastBlock || size == len(whole) {
			assert.Empty(t, ignored)
		} else {
			assert.Contains(t, ignored, fmt.Sprintf("ignored the last %d bytes", size-lastBlock))
		}
	}
}

func TestRecordingStopsAtLimit(t *testing.T) {
	dir := t.TempDir()
	r, err := Create(dir, header, 2000)
	require.NoError(t, err)
	for i := 0; err == nil; i++ {
		r.Invoked(at(i), 9, uint64(i), "put x 1", &paxos.Out{})
		err = r.Flush()
		require.Less(t, i, 1000)
	}
	assert.ErrorIs(t, err, ErrLimit)
	r.Invoked(at(0), 9, 1, "put x 1", &paxos.Out{})
	assert.NoError(t, r.Close())
	records, err := readAll(t, onlyFile(t, dir))
	require.NoError(t, err)
	assert.Greater(t, len(records), 10)
	assert.Equal(t, ErrLimit.Error(), records[len(records)-1].Ended)
	info, err := os.Stat(onlyFile(t, dir))
	require.NoError(t, err)
	assert.Less(t, info.Size(), int64(2100))
}

func TestWriteErrorStopsRecording(t *testing.T) {
	r, err := Create(t.TempDir(), header, 0)
	require.NoError(t, err)
	require.NoError(t, r.file.Close())
	r.Invoked(at(1), 9, 1, "put x 1", &paxos.Out{})
	assert.ErrorIs(t, r.Flush(), os.ErrClosed)
	r.Invoked(at(1), 9, 1, "put x 1", &paxos.Out{})
	assert.Error(t, r.Flush())
}

func TestNilRecorderIsNoOp(t *testing.T) {
	var r *Recorder
	r.Started(at(0), &paxos.Durable{}, true, &paxos.Out{})
	r.Invoked(at(1), 9, 1, "put x 1", &paxos.Out{})
	r.Synced(at(2))
	assert.NoError(t, errors.Join(r.Flush(), r.Close()))
}

// BenchmarkStep records a typical step of a leader of three: a command, and an Accept to each
// member.
func BenchmarkStep(b *testing.B) {
	for _, size := range []int{100, 7000} {
		b.Run(map[int]string{100: "bytes=100", 7000: "bytes=7000"}[size], func(b *testing.B) {
			r, err := Create(b.TempDir(), header, 1<<62)
			require.NoError(b, err)
			input := string(make([]byte, size))
			out := paxos.Out{}
			accept := paxos.Accept{Slot: 1000, BallotNum: paxos.Ballot{N: 3, Leader: 1},
				Proposal: paxos.Proposal{Caller: 1, ClientID: 99, Seq: 1000, Input: input}}
			for _, to := range config.Members {
				out.Messages = append(out.Messages, paxos.Envelope{Config: 7, From: 1, To: to, Message: accept})
			}
			now := at(0)
			b.ReportAllocs()
			b.ResetTimer()
			for i := range b.N {
				r.Invoked(now, 99, uint64(i), input, &out)
				if i%8 == 7 {
					_ = r.Flush()
				}
				if r.size > 1<<26 {
					_ = r.file.Truncate(0)
					r.size = 0
				}
			}
			b.StopTimer()
			require.NoError(b, r.Close())
		})
	}
}
