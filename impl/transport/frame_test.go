package transport

import (
	"bytes"
	"io"
	"testing"
	"testing/quick"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/usage"
)

func TestFrameRoundTrip(t *testing.T) {
	require.NoError(t, quick.Check(func(frames [][]byte) bool {
		var b, buf []byte
		for _, f := range frames {
			b = appendFrame(b, f)
		}
		r := bytes.NewReader(b)
		for _, f := range frames {
			var err error
			if buf, err = readFrame(r, buf, len(b)); err != nil || !bytes.Equal(f, buf) {
				return false
			}
		}
		_, err := readFrame(r, buf, len(b))
		return err == io.EOF
	}, nil))
}

func TestTruncatedAndCorruptFramesAreDetected(t *testing.T) {
	whole := appendFrame(nil, []byte("a frame"))
	for i := range whole {
		if _, err := readFrame(bytes.NewReader(whole[:i]), nil, 100); i > 0 {
			assert.ErrorContains(t, err, "frame truncated after")
		}
		for bit := range 8 {
			damaged := bytes.Clone(whole)
			damaged[i] ^= 1 << bit
			_, err := readFrame(bytes.NewReader(damaged), nil, 100)
			assert.ErrorContains(t, err, "frame", "byte %d, bit %d", i, bit)
		}
	}
}

func TestBogusLengthAllocatesLittle(t *testing.T) {
	head := appendFrame(nil, make([]byte, 64<<20))[:100<<10]
	var err error
	allocated := usage.AllocatedBy(func() { _, err = readFrame(bytes.NewReader(head), nil, DefaultMaxFrame) })
	require.ErrorContains(t, err, "frame truncated after 102400")
	assert.Less(t, allocated, 1<<20)
}
