package cowmap

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// forSeeds runs a test with each seed, and with a tenth of them under -short.
func forSeeds(t *testing.T, seeds int, test func(t *testing.T, random *rand.Rand)) {
	if !testenv.AtLeast(testenv.CI) {
		seeds /= 10
	}
	for seed := range seeds {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(uint64(seed), 0))) }) {
			break
		}
	}
}

// A modeled is a table, and the rows that it must have.
type modeled struct {
	table Table[int]
	rows  []Row[int]
}

func (m *modeled) find(name string) (int, bool) {
	return slices.BinarySearchFunc(m.rows, name, func(r Row[int], name string) int { return cmp.Compare(r.Name, name) })
}

func (m *modeled) verify(t *testing.T) {
	t.Helper()
	i, last := 0, ""
	for name, value := range m.table.All() {
		if i == len(m.rows) || m.rows[i] != (Row[int]{name, value}) {
			t.Fatalf("row %d: got %q = %d, want %v", i, name, value, m.rows[i:min(i+1, len(m.rows))])
		}
		i, last = i+1, name
	}
	require.Equal(t, len(m.rows), i)
	require.Equal(t, len(m.rows), m.table.Len())
	require.Equal(t, last, m.table.Last())
	for _, p := range m.table.pages {
		require.True(t, 1 <= len(p.rows) && len(p.rows) <= pageSize, "a page has %d rows", len(p.rows))
	}
	for range m.table.All() {
		break // The runtime panics if All continues.
	}
}

// pickName returns a name at or next to a row, most often at the edge or in the middle of a page.
func (m *modeled) pickName(random *rand.Rand) string {
	if len(m.rows) == 0 {
		return "0"
	}
	rows := m.table.pages[random.IntN(len(m.table.pages))].rows
	i := pick(random, 0, len(rows)-1, pageSize/2-1, pageSize/2, random.IntN(len(rows)))
	name := rows[min(i, len(rows)-1)].Name
	return pick(random, name, name, name+"+", name[:max(len(name), 1)-1])
}

// TestTableIsASortedMap compares a table with a sorted list, and each fork or clone with the list
// as it was when the copy was made.
func TestTableIsASortedMap(t *testing.T) {
	forSeeds(t, 500, func(t *testing.T, random *rand.Rand) {
		m, appended := &modeled{}, 0
		var copies []*modeled
		for step := range 120 {
			name := m.pickName(random)
			i, found := m.find(name)
			value, ok := m.table.Get(name)
			require.Equal(t, found, ok, "Get(%q)", name)
			require.True(t, found && value == m.rows[i].Value || !found && value == 0, "Get(%q)", name)
			switch n := random.IntN(20); {
			case n < 2 && len(m.rows) < 4*pageSize:
				rows := make([]Row[int], pick(random, 0, 1, 2, pageSize-1, pageSize, pageSize+1, 2*pageSize))
				for i := range rows {
					appended++
					rows[i] = Row[int]{strconv.Itoa(1_000_000 + appended), appended}
				}
				m.rows = append(m.rows, rows...)
				m.table.Append(rows)
			case n < 9:
				if m.table.Put(name, step); found {
					m.rows[i].Value = step
				} else {
					m.rows = slices.Insert(m.rows, i, Row[int]{name, step})
				}
			case n < 12:
				at := m.table.At(name)
				if require.Equal(t, found, at != nil, "At(%q)", name); found {
					*at, m.rows[i].Value = -step, -step
				}
			case n < 16:
				if m.table.Delete(name); found {
					m.rows = slices.Delete(m.rows, i, i+1)
				}
			case n < 17:
				end := min(i+pick(random, 3, pageSize, pageSize+1), len(m.rows))
				for _, r := range slices.Backward(m.rows[i:end]) {
					m.table.Delete(r.Name)
				}
				m.rows = slices.Delete(m.rows, i, end)
			case n < 19:
				copies = append(copies, &modeled{m.table.Fork(), slices.Clone(m.rows)})
			default:
				// Continue with either the original or the clone.
				clone := &modeled{m.table.Clone(), slices.Clone(m.rows)}
				if random.IntN(2) == 0 {
					m, clone = clone, m
				}
				copies = append(copies, clone)
			}
			m.verify(t)
			if len(copies) > 0 {
				last := copies[len(copies)-1]
				require.Equal(t, slices.Equal(m.rows, last.rows), Equal(&m.table, &last.table))
			}
		}
		for _, c := range copies {
			c.verify(t)
		}
	})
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

const chunkSize = 1 << 16 // of Stream and ReadFields

var errInjected = errors.New("injected failure")

// A faultyWriter fails once, in the write that crosses failAt.
type faultyWriter struct {
	bytes.Buffer
	failAt int
	failed bool
}

func (w *faultyWriter) Write(b []byte) (int, error) {
	if !w.failed && w.Len()+len(b) > w.failAt {
		w.failed = true
		n, _ := w.Buffer.Write(b[:w.failAt-w.Len()])
		return n, errInjected
	}
	return w.Buffer.Write(b)
}

// TestStream checks that a writer gets all of the text, or else a prefix and an error.
func TestStream(t *testing.T) {
	forSeeds(t, 1000, func(t *testing.T, random *rand.Rand) {
		var want []byte
		w := &faultyWriter{failAt: pick(random, 0, chunkSize-1, chunkSize, random.IntN(4*chunkSize), math.MaxInt)}
		err := Stream(func(text Writer) {
			for i := range byte(random.IntN(8)) {
				part := bytes.Repeat([]byte{i}, pick(random, 1, 100, chunkSize-1, chunkSize, chunkSize+1))
				switch random.IntN(3) {
				case 0:
					text.Write(part)
				case 1:
					text.WriteString(string(part))
				default:
					part = part[:1]
					text.WriteByte(i)
				}
				want = append(want, part...)
			}
		})(struct{ io.Writer }{w})
		if len(want) > w.failAt {
			require.ErrorIs(t, err, errInjected)
			want = want[:w.failAt]
		} else {
			require.NoError(t, err)
		}
		require.True(t, bytes.Equal(want, w.Bytes()), "got %d bytes, want %d", w.Len(), len(want))
	})
}

// An unevenReader returns its text in pieces of any size, and then end, with or after the last one.
type unevenReader struct {
	random *rand.Rand
	text   string
	end    error
}

func (r *unevenReader) Read(b []byte) (int, error) {
	n := copy(b[:min(len(b), pick(r.random, 0, 1, len(b)-1, len(b), r.random.IntN(chunkSize)))], r.text)
	if r.text = r.text[n:]; r.text == "" && r.random.IntN(2) == 0 {
		return n, r.end
	}
	return n, nil
}

// TestReadFields checks that the chunks are the whole input or, after a failure, whole fields from
// its start, and that each error has its cause.
func TestReadFields(t *testing.T) {
	forSeeds(t, 3000, func(t *testing.T, random *rand.Rand) {
		fields, longest := make([]string, 1+random.IntN(8)), 0
		for i := range fields {
			size := pick(random, 0, 1, chunkSize/2-1, chunkSize/2, chunkSize-2, chunkSize-1, random.IntN(chunkSize))
			if random.IntN(30) == 0 {
				size = chunkSize + random.IntN(2)
			}
			fields[i], longest = strings.Repeat(string(rune('a'+i)), size), max(longest, size)
		}
		text := strings.Join(fields, " ")
		r := &unevenReader{random, text, io.EOF}
		if random.IntN(3) == 0 {
			cut := min(pick(random, len(text), chunkSize, random.IntN(len(text)+1)), len(text))
			r.text, r.end = text[:cut], pick(random, errInjected, io.ErrUnexpectedEOF)
		}
		var chunks []string
		refuseAt, errRefused := random.IntN(15), errors.New("refused")
		consumer := func(first bool) func(string) error {
			return func(chunk string) error {
				require.Equal(t, first, len(chunks) == 0)
				require.LessOrEqual(t, len(chunk), chunkSize)
				if chunks = append(chunks, chunk); len(chunks) == refuseAt+1 {
					return errRefused
				}
				return nil
			}
		}
		err := ReadFields(r, consumer(true), consumer(false))
		got := strings.Join(chunks, " ")
		require.True(t, len(chunks) == 0 || strings.HasPrefix(text+" ", got+" "), "the chunks are not whole fields")
		switch {
		case len(chunks) > refuseAt:
			require.ErrorIs(t, err, errRefused)
			require.Len(t, chunks, refuseAt+1)
		case err == nil:
			require.Equal(t, io.EOF, r.end, "the reader's failure was ignored")
			require.NotEmpty(t, chunks)
			require.Equal(t, len(text), len(got))
		case err == r.end:
			require.NotEqual(t, io.EOF, err)
		default:
			require.ErrorContains(t, err, "field exceeds 65536 bytes")
			require.GreaterOrEqual(t, longest, chunkSize)
		}
	})
}

// A snapshot may be written several times, as for its size and then for its file.
func TestStreamWritesTheTextEachTime(t *testing.T) {
	var got strings.Builder
	write := Stream(func(text Writer) { fmt.Fprint(text, "row ") })
	require.NoError(t, errors.Join(write(&got), write(&got)))
	require.Equal(t, "row row ", got.String())
}
