package trace

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"

	"multipaxos/impl/paxos"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestArbitraryBytesRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	texts := []string{"", "é", "\xc3", "\xa9", "\xc3\xa9", "\xed\xb2\x80", `\udc80`, "\\\xff\"<\x00\n\u2028", "\ufffd"}
	for range 500 * *scale {
		b := make([]byte, random.IntN(12))
		for i := range b {
			b[i] = "\x00\\u\"dc8é\x80\xff\xed\xb2a"[random.IntN(14)]
		}
		texts = append(texts, string(b))
	}
	for _, want := range texts {
		h := Header{Version: Version, Nodes: []paxos.Address{1}, Quorum: 1, Machine: want}
		var b bytes.Buffer
		r := NewRecorder(&b, h)
		r.Fault(0, 0, want)
		r.End(0, nil)
		require.NoError(t, r.Close(), "%q", want)
		read, err := Read(&b, "run")
		require.NoError(t, err, "%q", want)
		assert.Equal(t, want, read.Header().Machine)
		e, err := read.Next()
		require.NoError(t, err, "%q", want)
		assert.Equal(t, want, e.Text)
		_, err = read.Next()
		require.NoError(t, err)
		_, err = read.Next()
		require.Equal(t, io.EOF, err)
	}
}

func TestByteEscapesAreCanonical(t *testing.T) {
	for text, right := range map[string]bool{
		`"\udc80"`: true, `"\udcff é"`: true, `"\\udc80"`: true,
		`"\udc7f"`: false, `"\uDC80"`: false, `"\udcFF"`: false, `"\udc8"`: false, `"\udc"`: false,
		`"\udcc3\udca9"`: false, `"\udc80\u0061"`: false,
		`"\ud800"`: false, `"\udc80\"`: false,
	} {
		for version := range Version + 1 {
			c := codec{header: Header{Version: version}}
			c.startDecoding([]byte(text))
			c.readText()
			assert.Equal(t, right && (version != 1 || text == `"\\udc80"`), c.finishDecoding() == nil,
				"version %d: %s", version, text)
		}
	}
}
