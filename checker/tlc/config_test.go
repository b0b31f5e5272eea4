package tlc

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func writeConfig(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "M.cfg")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func TestConfigurationThatTLCWouldMisreadIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"Top = 3;": "';'", "A\u00a0B": "00A0", "\ufeff": "byte-order mark", "A?": `'\?'`, "`": "0060", "\x01": "0001",
		"---- ;": "';'", `L = "a`: "string", `L = "\d"`: "string", "(* (* *)": "comment",
	} {
		m := spec("Counter", "Counter")
		m.Config = writeConfig(t, "INIT Init\n"+text+"\nINVARIANT Small")
		_, err := Run(t.Context(), m)
		assert.Regexp(t, "M.cfg:2: TLC would ignore .*"+want, err)
	}
}

func TestCommentsAndStringsOfAConfigurationAreFree(t *testing.T) {
	for _, text := range []string{`\* é; "`, "(* é; (* ? *)\n` *)", `CONSTANT L = "a; \" (* é"`, "\t\r"} {
		path := writeConfig(t, text+"\nINVARIANT Small (* the end *)")
		assert.NoError(t, checkCharacters(path))
		assert.Equal(t, []string{"Small"}, configWords(path, "INVARIANT"))
	}
	assert.Equal(t, `"(* a *)"`, withoutComments(`"(* a *)"`))
}

func TestModelWithoutPropertiesSaysSo(t *testing.T) {
	for text, notes := range map[string]int{"INIT I \\* INVARIANT A": 1, "INVARIANT A": 0, "PROPERTY A": 0,
		"(* (* off *) INVARIANT A *)": 1} {
		m, err := Entry{Cfg: "M.cfg"}.model(filepath.Dir(writeConfig(t, text)), 1)
		require.NoError(t, err)
		assert.Len(t, m.notes, notes, text)
	}
}

func TestFirstPinRecordsTheActionsThatFire(t *testing.T) {
	e := Entry{Name: "new", Module: "MC.tla", Expect: ExpectPass}
	e.learnCover = e.isNewProtocolModel(protocolSpec)
	r := Result{Verdict: Passed, Distinct: 2, Coverage: []ActionCoverage{{Action: "A", Generated: 1}, {Action: "B"}}}
	entries := []Entry{e}
	Repin(entries, []Check{compare(e, 1, r)}, Reached{})
	assert.Equal(t, []string{"A"}, entries[0].Cover)
	assert.False(t, entries[0].isNewProtocolModel(protocolSpec))
	assert.False(t, Entry{Module: "Paxos.tla"}.isNewProtocolModel(protocolSpec))
}
