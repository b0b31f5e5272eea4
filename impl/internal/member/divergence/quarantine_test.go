package divergence

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestQuarantineFileRoundTrip(t *testing.T) {
	s := QuarantineState{source: 2, slot: 70}
	text := s.encode(0xabc)
	require.Equal(t, s, decodeQuarantineState(text, 0xabc))
	require.Zero(t, decodeQuarantineState(text, 0xabd), "left over from another data directory")
	for i := range text {
		damaged := []byte(text)
		damaged[i] ^= 1
		require.True(t, decodeQuarantineState(string(damaged), 0xabc).Quarantined, "%q", damaged)
	}
}
