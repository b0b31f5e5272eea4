package evidence

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadReturnsEachReport(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "figures"))
	require.NoError(t, err)
	defer file.Close()
	t.Setenv(FileVariable, file.Name())

	want := []Figures{{Operations: 7}, {SoundModels: 1, Bounds: Bounds{Nodes: 3}}}
	for _, f := range want {
		Report(f)
	}
	got, err := Read(file)
	require.NoError(t, err)
	require.Equal(t, want, got)
}
