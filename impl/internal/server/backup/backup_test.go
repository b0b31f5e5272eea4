package backup

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

// sample is a released format: it must stay readable.
const sample = `multipaxos backup 1 {"machine":"shop","version":2,"length":17}
money=5 coupons=3
sha256 4fbaae9ef4625bd7c29c6232c5197adf51b488fb667dd226f05283a8f3df57fd
`

func text(s string) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.WriteString(w, s)
		return err
	}
}

func read(r io.Reader) (*Reader, string, error) {
	b, err := NewReader(r)
	if err != nil {
		return nil, "", err
	}
	snapshot, err := io.ReadAll(b)
	return b, string(snapshot), err
}

func TestRoundTrip(t *testing.T) {
	for _, snapshot := range []string{"money=5 coupons=3", "", sample, strings.Repeat("\x00\n", 10_000)} {
		var file bytes.Buffer
		h := Header{Machine: "shop", Version: 2, Length: int64(len(snapshot))}
		require.NoError(t, Write(&file, h, text(snapshot)))
		require.EqualValues(t, file.Len(), h.Size())
		if h.Length == 17 {
			require.Equal(t, sample, file.String())
		}
		b, got, err := read(iotest.DataErrReader(&file))
		require.NoError(t, err)
		require.Equal(t, h, b.Header)
		require.False(t, b.Bare)
		require.Equal(t, snapshot, got)
	}
}

func TestRejectsEveryTruncationAndBitFlip(t *testing.T) {
	for n := range len(sample) {
		_, _, err := read(strings.NewReader(sample[:n]))
		require.Error(t, err, "first %d bytes", n)
	}
	for bit := range 8 * len(sample) {
		damaged := []byte(sample)
		damaged[bit/8] ^= 1 << (bit % 8)
		_, _, err := read(bytes.NewReader(damaged))
		require.Error(t, err, "bit %d", bit)
	}
	_, _, err := read(strings.NewReader(sample + sample))
	require.ErrorContains(t, err, "data follows")
	_, _, err = read(strings.NewReader(strings.Replace(sample, "backup 1", "backup 2", 1)))
	require.ErrorContains(t, err, "newer binary")
}

func TestBareSnapshot(t *testing.T) {
	for _, snapshot := range []string{"5", "money=5 coupons=3 and much more"} {
		b, got, err := read(strings.NewReader(snapshot))
		require.NoError(t, err)
		require.True(t, b.Bare)
		require.Equal(t, snapshot, got)
	}
}

func TestFailedWriteLeavesNoChecksum(t *testing.T) {
	failure := errors.New("read error")
	for _, write := range []func(io.Writer) error{
		text("short"),
		func(w io.Writer) error { return errors.Join(text("complete")(w), failure) },
	} {
		var file bytes.Buffer
		require.Error(t, Write(&file, Header{Length: 8}, write))
		_, _, err := read(&file)
		require.ErrorContains(t, err, "truncated")
	}
}
