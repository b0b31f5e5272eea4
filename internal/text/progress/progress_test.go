package progress

import (
	"bufio"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Only long work reports progress. The long work here ends when it has read its own report.
func TestDuringReportsProgress(t *testing.T) {
	defer func(old time.Duration, stderr *os.File) { pause, os.Stderr = old, stderr }(pause, os.Stderr)
	pause = time.Millisecond
	reader, writer, err := os.Pipe()
	require.NoError(t, err)
	os.Stderr = writer
	line, wrong := "", errors.New("wrong")
	require.Equal(t, wrong, During("waiting", func() error {
		line, _ = bufio.NewReader(reader).ReadString('\n')
		return wrong
	}))
	require.Regexp(t, `^waiting: \d+ s so far\n$`, line)
	pause = time.Hour
	require.NoError(t, During("waiting", func() error { return nil }))
	require.NoError(t, writer.Close())
	rest, err := io.ReadAll(reader)
	require.NoError(t, err)
	require.Empty(t, rest)
}

func TestPicture(t *testing.T) {
	require.Equal(t, " [#####               ] 30 s left", picture(25, 100, 10*time.Second))
	require.Equal(t, " [####################] 0 s left", picture(101, 100, time.Second))
	require.Empty(t, picture(0, 100, time.Second))
	require.Empty(t, picture(5, 0, time.Second))
}
