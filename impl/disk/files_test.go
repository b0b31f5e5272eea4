package disk

import (
	"io"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Tests look at the files of members that run. With -race, this finds an access without the lock.
func TestMemoryIsReadWhileItIsWritten(t *testing.T) {
	var files Memory
	f, err := files.Create("log")
	require.NoError(t, err)

	var writer sync.WaitGroup
	writer.Go(func() {
		_, err := io.WriteString(f, "record")
		assert.NoError(t, err)
	})
	data, err := files.Read("log")
	writer.Wait()
	require.NoError(t, err)
	require.Contains(t, []string{"", "record"}, string(data))
}
