package command

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
)

// TestTruncatedLogOfAStoppedNode cuts the newest segment of a cleanly stopped node at random
// lengths. The node must refuse to start, or have every acknowledged write.
func TestTruncatedLogOfAStoppedNode(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " nodes"), func(t *testing.T) {
			t.Parallel()
			testTruncatedLog(t, size)
		})
	}
}

func testTruncatedLog(t *testing.T, size int) {
	const cuts, writes = 200, 20
	path := configure(t, size, twoAccounts)
	var stops []func()
	for i := range size {
		stops = append(stops, startNode(t, path, fmt.Sprint("N", i+1), i == 0))
	}
	awaitVotes(t, path)
	for range writes {
		succeed(t, path, "transfer", "alice", "bob", "1")
	}
	for _, stop := range stops {
		stop()
	}

	dir := dataDir(path, "N1")
	before, err := disk.Inspect(disk.Dir(dir))
	require.NoError(t, err)
	segment := filepath.Join(dir, fmt.Sprint("log-", before.Segment))
	whole := readFile(t, segment)
	records := len(strings.TrimRight(whole, "\x00"))

	// A refused directory stays as it is, so one serves for all cuts.
	random := rand.New(rand.NewPCG(uint64(size), 0))
	for range cuts {
		length := random.IntN(records)
		writeFile(t, segment, whole[:length])
		found, err := disk.Inspect(disk.Dir(dir))
		require.NoError(t, err)
		require.NotEmpty(t, found.Damage, "cut to %d of %d bytes", length, records)
		require.Regexp(t, `log-\d+: byte \d+: .*synced data is lost: move the data directory aside`,
			fail(t, path, "serve", "--node", "N1", "--join"))
	}
	require.NoError(t, os.Remove(segment))
	require.Contains(t, fail(t, path, "serve", "--node", "N1", "--join"), "the newest segment is missing")

	// The zeros behind the records are unused space.
	writeFile(t, segment, whole[:records+random.IntN(len(whole)-records+1)])
	for i := range size/2 + 1 {
		startNode(t, path, fmt.Sprint("N", i+1), false)
	}
	require.Equal(t, fmt.Sprintln("bob", 100+writes), succeed(t, path, "balance", "bob"))
}

// TestInterruptedCopyOfAStoppedNode copies the files in a random order, and stops at a random byte.
// The node must refuse to start on the copy, or have every acknowledged write.
func TestInterruptedCopyOfAStoppedNode(t *testing.T) {
	t.Parallel()
	const copies, writes = 200, 20
	path := configure(t, 1, twoAccounts)
	stop := startNode(t, path, "N1", true)
	for range writes {
		succeed(t, path, "transfer", "alice", "bob", "1")
	}
	stop()

	dir := dataDir(path, "N1")
	original := dir + ".original"
	require.NoError(t, os.Rename(dir, original))
	names, err := disk.Dir(original).List()
	require.NoError(t, err)
	random, served := rand.New(rand.NewPCG(1, 0)), 0
	for range copies {
		require.NoError(t, os.RemoveAll(dir))
		require.NoError(t, os.Mkdir(dir, 0o700))
		random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		copied := names[:1+random.IntN(len(names))]
		for i, name := range copied {
			text := readFile(t, filepath.Join(original, name))
			if i == len(copied)-1 { // A cut within the unused zeros would lose nothing.
				text = text[:random.IntN(len(strings.TrimRight(text, "\x00"))+1)]
			}
			writeFile(t, filepath.Join(dir, name), text)
		}

		if found, err := disk.Inspect(disk.Dir(dir)); err != nil || len(found.Damage) > 0 {
			require.Regexp(t, "synced data is lost|is not initialized", fail(t, path, "serve", "--node", "N1"))
			continue
		}
		served++
		stop := startServer(t, path, "serve", "--node", "N1")
		require.Equal(t, fmt.Sprintln("bob", 100+writes), succeed(t, path, "balance", "bob"), copied)
		stop()
	}
	t.Logf("%d of %d copies had the whole log", served, copies)
	require.True(t, 0 < served && served < copies)
}
