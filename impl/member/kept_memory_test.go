package member

import (
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// parrot responds to each call with its input.
type parrot struct{ statelessMachine }

func (parrot) Apply(input string) string { return input }
func (parrot) Read(query string) string  { return query }

// A program that caches some outputs must not pay for those of other callers.
func TestKeptOutputHoldsNoOther(t *testing.T) {
	var kept []string
	var dropped []weak.Pointer[byte]
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, func(o *Options) { o.Machine = func() paxos.StateMachine { return parrot{} } })
		outputs := make([]string, 128)
		var callers sync.WaitGroup
		for i := range outputs {
			m := c.nodes[paxos.NodeID(1+i%3)]
			callers.Go(func() {
				var err error
				outputs[i], err = m.Invoke(t.Context(), strings.Repeat("x", 200))
				assert.NoError(t, err)
			})
		}
		callers.Wait()
		for i := 0; i < len(outputs); i += 2 {
			kept, dropped = append(kept, outputs[i]), append(dropped, weak.Make(unsafe.StringData(outputs[i+1])))
		}
	})

	for range 3 { // a sync.Pool keeps its contents for two
		runtime.GC()
	}
	for _, output := range dropped {
		require.Nil(t, output.Value(), "an output that nobody keeps is still in memory")
	}
	runtime.KeepAlive(kept)
}

// In a soak, a member refers to its whole simulated run. If those outlived a collection, they would
// postpone the next, and so pile up.
func TestClosedMemberIsFreedByTheNextCollection(t *testing.T) {
	var closed weak.Pointer[Member]
	synctest.Test(t, func(t *testing.T) {
		m := ledBy(t, 1, func(o *Options) { o.Machine = func() paxos.StateMachine { return parrot{} } }).nodes[1]
		_, err := m.Read(t.Context(), "query")
		require.NoError(t, err)
		closed = weak.Make(m)
	})
	runtime.GC()
	require.True(t, closed.Value() == nil, "the member is still in memory")
}

// Either may be as large as the state.
func TestIdleMemberKeepsNeitherItsBackupNorTheOutputOfAQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var backup weak.Pointer[strings.Reader]
		m := newCluster(t, 1, func(o *Options) {
			r := strings.NewReader("empty")
			o.Machine, o.RestoreFrom, backup = func() paxos.StateMachine { return parrot{} }, r, weak.Make(r)
		}).start(1)
		text, err := m.Read(t.Context(), strings.Repeat("x", 1000))
		require.NoError(t, err)
		output := weak.Make(unsafe.StringData(text))

		time.Sleep(time.Second)
		runtime.GC()
		assert.True(t, backup.Value() == nil, "the backup is still in memory")
		assert.True(t, output.Value() == nil, "the output is still in memory")
	})
}
