package registers

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSnapshotKeepsNamesWithSeparators(t *testing.T) {
	r := Registers{}
	for _, name := range []string{"x", "a=b", "a,b", ",comma,", "=equals,="} {
		require.Equal(t, name+"=1", r.Apply("add "+name+" 1"))
	}

	restored := Registers{}
	require.NoError(t, restored.Restore(r.Snapshot()))
	require.Equal(t, r, restored)
}
