package nodes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A register is the node of the checkpoint of release 4. Each order but a read raises its version.
type register struct{ version uint64 }

func (r *register) Do(order string, out *Out) bool {
	verb, name, isCall := strings.Cut(order, " ")
	if verb != "read" {
		r.version += 10
	}
	if isCall {
		out.Answer(name, r.version)
	}
	return true
}

func (*register) Receive(int, string, *Out) bool { return true }
func (*register) Status() Status                 { return Status{} }

// A store is the node of the checkpoint of release 5. It reads, or compares and sets, one value.
type store struct {
	register
	value string
}

func (s *store) Do(order string, out *Out) bool {
	switch words := append(strings.Fields(order), ""); {
	case words[0] == "read":
		out.Return(words[1], s.value)
	case words[2] == s.value:
		s.value = words[1]
		out.Return(words[1], OK)
	default:
		out.Return(words[1], Mismatch)
	}
	return true
}

// Each checkpoint was written by its release, with -states 2. Its states were visited under other
// rules, so the search must visit them again.
func TestCheckpointsOfEarlierReleasesOpen(t *testing.T) {
	for file, m := range map[string]Model{
		"release4.checkpoint": {Name: "single", Size: 1, New: func(int) Node { return &register{version: 1} },
			May: []string{"N1 write a", "N1 expire", "N1 read r"}},
		"release5.checkpoint": {Name: "store", Size: 1, New: func(int) Node { return new(store) }, Workload: Register,
			May: []string{"N1 cas a", "N1 cas b a", "N1 read r"}},
	} {
		data, err := os.ReadFile(filepath.Join("testdata", file))
		require.NoError(t, err)
		path := filepath.Join(t.TempDir(), file) // The search rewrites the file.
		require.NoError(t, os.WriteFile(path, data, 0o644))

		code, stdout, stderr := runMain(t, []Model{m}, "-resume", "-checkpoint", path)
		require.Zero(t, code, stdout+stderr)
		require.Contains(t, stdout+stderr, "visiting its states again")
		require.Contains(t, stdout, m.Name+": 16 states, depth 3; complete")
	}
}
