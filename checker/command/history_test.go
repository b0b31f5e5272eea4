package command

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The runs of a Jepsen store are checked one by one, also through 'check DIR'. One violation fails
// the command.
func TestHistoryChecksEachRunOfJepsenStore(t *testing.T) {
	store := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(store, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		return path
	}
	write("register/1/history.txt", "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n")
	write("register/1/n1/db.log", "started\n")
	binary := write("register/1/test.jepsen", "JEPSEN\x00\x00\x00\x01")
	for _, args := range [][]string{{"history", store}, {store}} {
		code, stdout, stderr := check(t, args...)
		assert.Equal(t, 0, code, stderr)
		assert.Contains(t, stdout, "1 runs: 1 linearizable, 0 violations, 0 without a verdict")
	}
	write("counter/1/history.edn",
		"{:process 0, :type :invoke, :f :add, :value 5} {:process 0, :type :ok, :f :add, :value 5}\n"+
			"{:process 0, :type :invoke, :f :read} {:process 0, :type :ok, :f :read, :value 10}")
	code, stdout, _ := check(t, store)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "VIOLATION     "+filepath.Join(store, "counter", "1"))
	require.NoError(t, os.RemoveAll(filepath.Join(store, "counter")))
	write("other/1/history.edn", "{:process 0, :type :invoke, :f :dance}")
	code, stdout, stderr := check(t, store)
	assert.Equal(t, 2, code, stderr)
	assert.Contains(t, stdout, "no model supports the operations dance")

	code, _, stderr = check(t, "history", binary)
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "give the history.edn or history.txt beside it")
	code, _, stderr = check(t, "history", "--html", filepath.Join(store, "x.html"), store)
	assert.Equal(t, 2, code)
	assert.Equal(t, 1, strings.Count(stderr, "\n"), stderr)
}

// The suggested command keeps the flags without which there would be no violation to draw.
func TestHistoryIgnoresUnknownFieldsOnlyIfAsked(t *testing.T) {
	const read = `{"ClientId": 1, "Call": %d, "Return": %d, "Output": {"Range": {}, "Revision": %d},` +
		`"Input": {"Type": "range", "Range": {"Start": "a", "End": "z", "Serializable": true}}}` + "\n"
	path := filepath.Join(t.TempDir(), "operations.json")
	require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, read+read, 1, 2, 2, 3, 4, 1), 0o644))
	code, stdout, _ := check(t, "history", "--html", path+".html", path)
	assert.Equal(t, 2, code)
	assert.Contains(t, stdout, "does not understand the field Range.Serializable")
	assert.FileExists(t, path+".html")
	code, stdout, _ = check(t, "history", "--partial", "--timeout", "2s", path)
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "expected    a revision of at least 2")
	assert.Contains(t, stdout, "history --html history.html --partial --timeout 2s ")
	code, stdout, _ = check(t, path, "--ignore", "Range.Serializable")
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "history.html --ignore Range.Serializable ")
}

func TestHistoryReadsAllOfPipe(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	fmt.Fprint(w, "0\t:invoke\t:read\tnil\n0\t:ok\t:read\t7\n")
	require.NoError(t, w.Close())
	code, _, stderr := check(t, "history", fmt.Sprint("/dev/fd/", r.Fd()))
	assert.Equal(t, 1, code, stderr)
}

// The suggested command repeats all files, and the flags that decide.
func TestHistoryOfSeveralFiles(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for client := range 2 { // Both increments return the old value 0.
		const event = `{"process":0,"type":"%s","f":"inc","value":%s,"time":%d}` + "\n"
		paths = append(paths, filepath.Join(dir, fmt.Sprint(client, ".json")))
		content := fmt.Sprintf(event+event, "invoke", "null", client, "ok", "0", client+5)
		require.NoError(t, os.WriteFile(paths[client], []byte(content), 0o644))
	}

	code, _, stderr := check(t, "history", paths[0], paths[1])
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "pass --order time")
	code, stdout, _ := check(t, "history", "--order", "time", "--returns", "old", paths[0], paths[1])
	assert.Equal(t, 1, code)
	assert.Contains(t, stdout, "history.html --returns old --order time "+paths[0]+" "+paths[1])
	code, _, stderr = check(t, "verify", "--order", "time", dir)
	assert.Equal(t, 1, code, stderr)
	code, _, stderr = check(t, "history", "--html", paths[1], paths[0], paths[1])
	assert.Equal(t, 2, code)
	assert.Contains(t, stderr, "would overwrite the history")
}
