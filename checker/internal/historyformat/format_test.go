package historyformat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestStrayZeroByteIsNoSignOfABinaryFile(t *testing.T) {
	const log = "INFO  jepsen.util - 0\t:invoke\t:read\tnil\n"
	for text, want := range map[string]Format{
		"INFO  db - node n1\x00 is up\n" + log:                  Log,
		"\x1b[32mINFO\x1b[0m a\x00b\x00c\n" + log:               Log,
		"# a schedule\x00\nschedule 1\n":                        Unknown,
		"PK\x03\x04\x14\x00\n" + log:                            Binary,
		"jepsen.log" + strings.Repeat("\x00", 502) + "\n" + log: Binary, // tar
		strings.Join(strings.Split(log, ""), "\x00"):            Binary, // UTF-16 without a mark
	} {
		assert.Equal(t, want, Detect(text), "%.40q", text)
	}
}

func TestMarksAreExact(t *testing.T) {
	for text, want := range map[string]bool{
		`{"Call" : 1}`: true, "{:call 1}": true, `"invoke"`: true, "0\t:invoke\t:read": true, `"Responses": []`: true,
		`"multipaxos-history"`: true, `"multipaxos-trace"`: true, `"multipaxos-verdict"`: true,
		`{"event": "call"}`: false, "rpc::invoke()": false, ":invoked :caller": false, `"responses": {}`: false,
	} {
		assert.Equal(t, want, HasMark("a call to invoke\n"+text), text)
	}
}
