package disk

import (
	"io"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/usage"
)

// A sink is a directory whose files stay empty, so that only the log takes memory.
type sink struct{ Memory }

func (s *sink) Create(name string) (File, error) { return sinkFile{must(s.Memory.Create(name))}, nil }

type sinkFile struct{ File }

func (sinkFile) Write(b []byte) (int, error) { return len(b), nil }

// emptyPools collects twice, because the contents of a sync.Pool survive once.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

func liveBytes() int {
	emptyPools()
	return usage.LiveBytes()
}

func TestSteadyWritesMakeLittleGarbage(t *testing.T) {
	const size = 100_000
	setLarge(t, size)
	text := strings.Repeat("x", 10*size)
	writes := voteFor(1, text[:size])
	for name, write := range map[string]func(*Log) error{
		"Sync": func(l *Log) error { l.Append(writes); return l.Sync() },
		"overlapping flushes": func(l *Log) error {
			run := l.beginFlush()
			l.Append(writes)
			run()
			return l.endFlush()
		},
		"Store": func(l *Log) error { return l.Store(1, text) },
		"Keep": func(l *Log) error {
			return l.Store(1, l.Keep(func(w io.Writer) (err error) {
				for range 3 {
					_, err = io.WriteString(w, text)
				}
				return err
			}))
		},
	} {
		log := must(Create(&sink{}, node))
		log.Append(writes)
		emptyPools()
		// A pool may drop a buffer at any time, so one frugal write is enough.
		for i := 0; usage.AllocatedBy(func() { require.NoError(t, write(log)) }) > size/2; i++ {
			require.Less(t, i, 50, name)
		}
	}
}

func TestLogKeepsOneBufferUnlessThatIsHuge(t *testing.T) {
	const usual = maxRetainedRecord / 4
	for _, test := range []struct {
		size, limit int
		overlaps    bool
	}{{usual, usual * 7 / 4, false}, {maxRetainedRecord, usual, false}, {maxRetainedRecord, usual, true}} {
		log, writes := must(Create(&sink{}, node)), voteFor(1, strings.Repeat("x", test.size))
		before := liveBytes()
		for range 2 {
			log.Append(writes)
			log.beginFlush()()
			if test.overlaps {
				log.Append(vote(2))
			}
			require.NoError(t, log.endFlush())
		}
		require.Less(t, liveBytes()-before, test.limit, test)
		require.NoError(t, log.Close())
	}
}

func TestSmallSnapshotTakesLittleMemory(t *testing.T) {
	log := must(Create(&sink{}, node))
	before, w := liveBytes(), log.NewState()
	must(w.WriteString("small"))
	require.Less(t, liveBytes()-before, 200_000)
	w.Drop()
}

// A state that fits into memory must still fit at the next start.
func TestOpenDoesNotCopyALargeSnapshotRepeatedly(t *testing.T) {
	files := &Memory{}
	log := must(Create(files, node))
	log.Append(checkpoint(5, strings.Repeat("x", large)))
	require.NoError(t, log.Close())
	require.Less(t, usage.AllocatedBy(func() { must(Open(files, node)) }), 2*large)
}
