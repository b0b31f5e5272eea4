package histories

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestUnreadableClientIsNotSkipped(t *testing.T) {
	readBeside := func(name, content string) (*File, error) {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, fstest.MapFS{
			"a/client-1.json": {Data: []byte(`{"f": "write", "value": 1, "call": 1, "return": 2}`)},
			"b/" + name:       {Data: []byte(content)},
		}))
		return Read(dir, Options{Layout: layoutClients})
	}

	for name, content := range map[string]string{"client-2.json": `{"f": "re`, "client-2.json.gz": "\x1f\x8b\x08"} {
		_, err := readBeside(name, content)
		require.ErrorContains(t, err, name)
	}

	f, err := readBeside("settings.json", `{"nodes": 3}`)
	require.NoError(t, err)
	require.Regexp(t, `without operations: \S+settings.json`, f.History.Notes)
}
