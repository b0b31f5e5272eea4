package table

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// TestTableIsASortedMap compares a table with a map, and each fork or clone with the table as it
// was when the copy was made.
func TestTableIsASortedMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var table, before Table[int]
	want, old := map[string]int{}, map[string]int{}
	requireRows := func(want map[string]int, of *Table[int]) {
		t.Helper()
		require.Equal(t, want, maps.Collect(of.All()))
		require.Equal(t, len(want), of.Len())
		var names []string
		for name := range of.All() {
			names = append(names, name)
		}
		require.Equal(t, slices.Sorted(maps.Keys(want)), names)
		require.Equal(t, append([]string{""}, names...)[len(names)], of.Last())
	}
	for step := range 40_000 {
		name := fmt.Sprint(random.IntN(5000))
		if _, known := table.Get(name); known && step > 20_000 && random.IntN(3) > 0 {
			table.Delete(name)
			delete(want, name)
		} else if at := table.At(name); at != nil && random.IntN(2) == 0 {
			*at = step
			want[name] = step
		} else {
			table.Put(name, step)
			want[name] = step
		}
		if step%1000 == 0 {
			requireRows(old, &before)
			requireRows(want, &table)
			before, old = table.Fork(), maps.Clone(want)
			if clone := table.Clone(); step%2000 == 0 {
				require.True(t, Equal(&clone, &table))
				before, table = table, clone
			}
		}
	}
	for name := range want {
		table.Delete(name)
	}
	requireRows(map[string]int{}, &table)
}

// TestEqual compares tables that were built in different ways.
func TestEqual(t *testing.T) {
	var a, b Table[int]
	var rows []Row[int]
	for i := range 3000 {
		rows = append(rows, Row[int]{fmt.Sprintf("%04d", i), i})
		b.Put(rows[i].Name, i)
	}
	a.Append(slices.Clone(rows[:1500]))
	require.False(t, Equal(&a, &b))
	a.Append(slices.Clone(rows[1500:]))
	require.True(t, Equal(&a, &b))
	*a.At("2999")++
	require.False(t, Equal(&a, &b))
}

// TestReadFields reads input one byte at a time, and checks that truncation is reported.
func TestReadFields(t *testing.T) {
	for _, size := range []int{0, 1, 1000, 20_000, 100_000} {
		text := strings.Repeat("field ", size) + "end"
		found := ""
		first := func(fields string) error { found += fields; return nil }
		next := func(fields string) error { found += " " + fields; return nil }
		require.NoError(t, ReadFields(iotest.OneByteReader(strings.NewReader(text)), first, next))
		require.Equal(t, text, found)
		torn := io.MultiReader(strings.NewReader(text), iotest.ErrReader(io.ErrUnexpectedEOF))
		require.ErrorIs(t, ReadFields(torn, first, next), io.ErrUnexpectedEOF)
	}
	wrong := errors.New("wrong")
	refuse := func(string) error { return wrong }
	require.ErrorIs(t, ReadFields(strings.NewReader(strings.Repeat("a ", 1<<17)), refuse, nil), wrong)
	require.ErrorContains(t, ReadFields(strings.NewReader(strings.Repeat("a", 1<<17)), nil, nil),
		"field exceeds 65536 bytes")
}
