package httpapi

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func decodeText(body string, asLarge bool) (r textRequest, err error) {
	fields := map[string]any{"input": &r.Input, "input_base64": &r.Binary}
	if asLarge {
		err = decodeLarge(strings.NewReader(body), int64(len(body)), fields)
	} else {
		err = decodeObject(strings.NewReader(body), fields)
	}
	return r, err
}

func TestLargeBodiesDecodeLikeOthers(t *testing.T) {
	insertions := []string{"", " ", "\n", "\r\n\r\n", "\f", "\x00", `"`, `\`, `\"`, `\n`, `\u0041AAA`, `\ud800`, "\ufffd",
		"\xff", "é", "{", "}", ",", "=", "AA==", `,"input":"b"`, `,"input_base64":""`, "null"}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	valid := 0
	for range 20_000 {
		name := pick("input", "input_base64", "Input")
		var b strings.Builder
		for _, token := range []string{"{", `"`, name, `"`, ":", `"`, pick("", "AAAA"), `"`, "}", ""} {
			if random.IntN(8) == 0 {
				token = pick(insertions...) + pick(token, token, "")
			}
			b.WriteString(token)
		}
		body := b.String() + strings.Repeat(" ", headSize)

		want, wantErr := decodeText(body, false)
		got, err := decodeText(body, true)
		if wantErr != nil {
			require.EqualError(t, err, wantErr.Error(), "%q", body)
			continue
		}
		require.NoError(t, err, "%q", body)
		require.Equal(t, want, got, "%q", body)
		valid++
	}
	require.Greater(t, valid, 1000)
}

func BenchmarkLargeBody(b *testing.B) {
	for name, piece := range map[string]string{"text": "abcdefgh", "escaped": `"abcdef"`, "binary": "\xffbcdefgh"} {
		encoded, err := json.Marshal(newTextRequest(strings.Repeat(piece, 8000)))
		require.NoError(b, err)
		body := string(encoded)
		for _, decoder := range []string{"general", "large"} {
			b.Run(name+"/"+decoder, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					_, err := decodeText(body, decoder == "large")
					require.NoError(b, err)
				}
			})
		}
	}
}
