package batch

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func bootstrapped(t *testing.T, inner paxos.Machine, seed uint64) *Machine {
	m := New(inner)
	require.NoError(t, m.Bootstrap(seed, 0, nil))
	return m
}

func open(t *testing.T, m *Machine, c Command) uint64 {
	id, err := strconv.ParseUint(execute(t, m, c)[0].Output, 10, 64)
	require.NoError(t, err)
	return id
}

func restored(t *testing.T, m *Machine, inner paxos.Machine) *Machine {
	replica := New(inner)
	require.NoError(t, replica.Restore(m.Snapshot()))
	return replica
}

// TestProtocol1IsUnchanged pins the behaviour that a cluster mixed with ec2802d relies on. That
// release produced the snapshot from the same commands.
func TestProtocol1IsUnchanged(t *testing.T) {
	m := New(&journal{})
	require.Equal(t, []Answer{{Output: "1"}, {Output: "2"}, {Output: "1 a"}, {Output: "1 a"}, {Output: "2 c"}},
		execute(t, m, Command{}, OpenMemberSession(), Command{1, 1, 1, "a"}, Command{1, 1, 1, "b"},
			Command{2, 7, 5, "c"}))
	require.Equal(t, "01020201010101033120610205010703322063610a63", hex.EncodeToString([]byte(m.Snapshot())))
}

func TestUpgradeSessionsStartsWithNextSlot(t *testing.T) {
	m := New(&journal{})
	got := execute(t, m, UpgradeSessions(7), Command{}, UpgradeSessions(8), Command{1, 1, 1, "a"})
	require.Equal(t, "1", got[1].Output)
	require.Equal(t, 2, m.SessionProtocol())
	execute(t, m, UpgradeSessions(9))
	require.EqualValues(t, 7, m.sessions.seed, "the first entry wins")
	require.EqualValues(t, 1, m.Upgrades())
	require.EqualValues(t, 1, m.Version())

	require.Equal(t, "02"+"828080808080808040"+"01"+"07"+"01"+"01"+"01010001"+"0103312061"+"0000"+"61",
		hex.EncodeToString([]byte(m.Snapshot())), "a released format")

	m = restored(t, m, &journal{})
	require.Zero(t, m.Upgrades())
	require.Equal(t, []Answer{{Output: "1 a"}, {Output: "2 b"}, {Status: KeyReused}},
		execute(t, m, Command{1, 1, 1, "a"}, Command{1, 2, 2, "b"}, Command{1, 2, 2, "c"}), "old sessions stay valid")
	require.EqualValues(t, uint64(10<<32|0xe3069283), m.sessions.digest(&Command{Session: 1, Input: "123456789"}),
		"digests are stored; this is the check value of CRC-32C")
	require.Greater(t, open(t, m, Command{}), uint64(clientBase))
}

func TestSessionIDsBelongToOneCluster(t *testing.T) {
	seen := map[uint64]bool{}
	for seed := range uint64(3) {
		m := bootstrapped(t, silent{}, rand.New(rand.NewPCG(seed, 0)).Uint64())
		first := open(t, m, Command{})
		behind := restored(t, m, silent{})
		for _, a := range execute(t, m, make([]Command, MaxSessions)...) {
			id, _ := strconv.ParseUint(a.Output, 10, 64)
			if seen[id] || id < 1<<52 || id >= 1<<53 || m.Forgot(id) || behind.Forgot(id) {
				t.Fatalf("seed %d: bad session ID %d", seed, id)
			}
			seen[id] = true
		}
		require.True(t, m.Forgot(first))
		for _, madeUp := range []uint64{1, 2, first, first + 1} {
			require.Equal(t, Forgotten, execute(t, m, Command{madeUp, 1, 1, "x"})[0].Status)
		}
	}
}

func TestReservedCommands(t *testing.T) {
	m := bootstrapped(t, &journal{}, 1)
	own, client := open(t, m, OpenMemberSession()), open(t, m, Command{})
	for _, c := range []Command{Mark("x"), Upgrade(2), UpgradeSessions(1), OpenMemberSession(), {Session: own},
		{Session: memberBase}} {
		require.True(t, c.Reserved(), "%+v", c)
	}
	for _, c := range []Command{{}, {Session: 1}, {Session: client, Input: memberOpen}} {
		require.False(t, c.Reserved(), "%+v", c)
	}
	require.True(t, restored(t, m, &journal{}).hasSession(own))
}

// echo returns its input.
type echo struct {
	silent
	last string
}

func (e *echo) Apply(input string) string {
	e.last = input
	return input
}

func TestOutputThatLooksLikeAPanic(t *testing.T) {
	m := bootstrapped(t, &echo{}, 1)
	c := Command{open(t, m, Command{}), 1, 1, paxos.MachineFailed}
	want := []Answer{{Status: Literal, Output: paxos.MachineFailed}}
	require.Equal(t, want, execute(t, m, c))
	require.Equal(t, want, execute(t, restored(t, m, &echo{}), c))
}

func TestInputDoesNotPinItsBatch(t *testing.T) {
	inner := &echo{}
	batch := Encode([]Command{{}, {1, 1, 1, strings.Repeat("x", 1000)}, {1, 2, 1, "key=value"}})
	New(inner).Apply(batch)
	require.Equal(t, "key=value", inner.last)
	require.NotSame(t, unsafe.StringData(batch[len(batch)-len(inner.last):]), unsafe.StringData(inner.last))
}

// padder returns as many bytes as its input says, and counts the executions of each input.
type padder struct {
	silent
	runs map[string]int
}

func (p padder) Apply(input string) string {
	p.runs[input]++
	var size int
	_, _ = fmt.Sscan(input, &size)
	return strings.Repeat("x", size)
}

// TestResponseCacheIsBounded retries random commands with large outputs. The cache stays within its
// limit, no command runs twice, and a replica restored at any point evicts the same responses.
func TestResponseCacheIsBounded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	inner := padder{runs: map[string]int{}}
	m := bootstrapped(t, inner, 1)
	var sessions []uint64
	for range 8 {
		sessions = append(sessions, open(t, m, Command{}))
	}
	replica := restored(t, m, padder{runs: map[string]int{}})
	var sent []Command
	statuses := map[Status]int{}
	for seq := uint64(1); seq <= 150; seq++ {
		c := Command{sessions[random.IntN(len(sessions))], seq, 1, fmt.Sprint(random.IntN(600_000), " ", seq)}
		sent = append(sent, c)
		batch := []Command{c, c, sent[random.IntN(len(sent))]}
		got := execute(t, m, batch...)
		require.True(t, got[0].Status == Executed && got[0] == got[1], "a new command can be retried")
		require.True(t, got[2] == execute(t, replica, batch...)[2])
		statuses[got[2].Status]++
		if seq%40 == 0 {
			require.Less(t, len(m.Snapshot()), MaxResponseBytes+1000)
			replica = restored(t, replica, padder{runs: map[string]int{}})
		}
		require.Equal(t, m.sessions.bytes, replica.sessions.bytes)
	}
	require.NotZero(t, statuses[Forgotten])
	require.NotZero(t, statuses[Executed])
	for input, runs := range inner.runs {
		require.Equal(t, 1, runs, input)
	}
}

// Replicas of different binaries must evict at the same command, and release ec2802d never does.
func TestResponsesAreEvictedOnlyAboveTheLimitAndInProtocol2(t *testing.T) {
	for protocol, m := range map[int]*Machine{1: New(padder{runs: map[string]int{}}),
		2: bootstrapped(t, padder{runs: map[string]int{}}, 1)} {
		session := open(t, m, Command{})
		quarter := fmt.Sprint(MaxResponseBytes/4 - new(response).cost())
		for seq := range uint64(4) {
			execute(t, m, Command{session, 1 + seq, 1, quarter})
		}
		require.Equal(t, MaxResponseBytes, m.sessions.bytes)
		execute(t, m, Command{session, 5, 1, quarter})
		require.Equal(t, map[int]int{1: 5, 2: 3}[protocol]*MaxResponseBytes/4, m.sessions.bytes)
	}
}

func TestOversizedResponseSurvivesSmallOnes(t *testing.T) {
	m := bootstrapped(t, padder{runs: map[string]int{}}, 1)
	large := Command{open(t, m, Command{}), 1, 1, fmt.Sprint(MaxResponseBytes + 1)}
	execute(t, m, large, Command{open(t, m, Command{}), 1, 1, "10"})
	require.Equal(t, Executed, execute(t, m, large)[0].Status)
}

func TestAcknowledgedResponsesAreFreed(t *testing.T) {
	m := bootstrapped(t, silent{}, 1)
	session := open(t, m, Command{})
	execute(t, m, Command{session, 1, 1, "a"}, Command{session, 2, 1, "b"}, Command{session, 3, 3, "c"})
	require.Equal(t, new(response).cost(), m.sessions.bytes)
}

func TestEvictedSessionFreesItsResponses(t *testing.T) {
	m := bootstrapped(t, &journal{}, 1)
	execute(t, m, Command{open(t, m, Command{}), 1, 1, "a"})
	require.Positive(t, m.sessions.bytes)
	execute(t, m, make([]Command, MaxSessions)...)
	require.Zero(t, m.sessions.bytes, "a replica that restores a snapshot must count the same")
}
