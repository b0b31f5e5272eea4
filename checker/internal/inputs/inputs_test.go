package inputs

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	write   = `{"f": "write", "value": 1, "call": 1, "return": 2}` + "\n"
	read    = `{"f": "read", "result": 1, "call": 3, "return": 4}` + "\n"
	event   = "{:process 0 :type :invoke :f :read}\n"
	line    = "0\t:invoke\t:read\tnil\n"
	other   = "1\t:invoke\t:read\tnil\n"
	request = `{"ClientId": 1, "Call": 1, "Input": {"Type": "range"}}`
	binary  = "\x7fELF\x02\x01\x00\x00"
	trace   = `{"format":"multipaxos-trace"}`
)

func packed(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text)) // A buffer accepts everything.
	_ = w.Close()
	return b.String()
}

// zipped and tarred return archives of one file.
func zipped(name, text string) string {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	_ = errors.Join(w.AddFS(fstest.MapFS{name: {Data: []byte(text)}}), w.Close())
	return b.String()
}

func tarred(name, text string) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	_ = errors.Join(w.AddFS(fstest.MapFS{name: {Data: []byte(text)}}), w.Close())
	return b.String()
}

// A file has the class that Sort must give it. A content that begins with "->" is a link.
type file struct {
	path, content string
	class         Class
}

// sorted writes the files, and sorts them. Of the other formats, only line is a copy.
func sorted(t *testing.T, files []file) *Directory {
	t.Chdir(t.TempDir())
	for _, f := range files {
		path := filepath.Join("in", f.path)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if target, isLink := strings.CutPrefix(f.content, "->"); isLink {
			require.NoError(t, os.Symlink(target, path))
		} else {
			require.NoError(t, os.WriteFile(path, []byte(f.content), 0o644))
		}
	}
	d, err := Sort("in", func(string) func([]byte) bool {
		return func(text []byte) bool { return string(text) == line }
	})
	require.NoError(t, err)
	return d
}

func TestEachEntryHasOneClass(t *testing.T) {
	for name, files := range map[string][]file{
		"clients": {
			{"client-1.json", write + read, Read}, {"client-2.json", "", Read},
			{"README.md", "Write\n" + read, Harmless}, {"results.edn", "{:seconds 1}", Harmless},
			{"db.log.1.gz", packed("up\n"), Harmless}, {"client-1.zip", binary, Unopened},
			{"client-1.json.gz", packed(write), Copy}, {"client-2.json.gz", packed(read), Opaque},
			{"backup", packed(read), Opaque}, {"host-b.tar.gz", packed(binary), Opaque},
			{"old/client-3.json", `{"f": "re`, Opaque}, {"host-c", "->gone", Opaque},
		},
		"archives": {
			{"a.json", write + read, Read}, {"a.zip", zipped("a.json", write), Copy},
			{"a.json.zip", zipped("a.json", write+read+read), Opaque}, {"a.tar", tarred("b.json", read), Opaque},
			{"a.tgz", packed(tarred("a.json.gz", packed(read))), Opaque},
			{"a.tar.gz", packed(tarred("notes", "up\n")), Copy}, {"a.json.zst", binary, Unopened},
			{"backup.tgz", packed(tarred("home/in/a.json", write+read)), Copy},
			{"host-b.zip", zipped("b.json", `{"f": "re`), Opaque},
			{"cut.tar", tarred("a.json", write)[:520], Opaque},
		},
		"hidden files": {
			{"a.json", write + read, Read}, {".a.json.Xk3p9Q", write + read[:9], Copy},
			{".b.json.Xk3p9Q", read, Unchecked}, {".old/b.json", read, Unchecked},
			{".checkpoints/a.json", write, Copy}, {".a.json.swp", "b0VIM 9.0\x00" + read, Harmless},
			{"._a.json", "\x00\x05\x16\x07\x00", Harmless}, {".#a.json", "->user@host", Unopened},
			{".git/b.json", read, ""},
		},
		"a test of Jepsen": {
			{"history.edn", event, Read}, {"history.txt", line, Copy}, {"jepsen.log", "INFO - " + other, Unchecked},
			{"results.edn", "{:valid? true :pending " + event + "}", Output}, {"rate.png", binary, Output},
			{"test.jepsen", "JEPSEN\x00 :invoke ", Output}, {"notes.md", other, Unchecked},
			{"n1/rpc.log", read, Unopened}, {".old/a.txt", other, Unchecked},
			{"independent/0/history.edn", event, Copy}, {"independent/0/results.edn", "{:valid? true}", Output},
			{"independent/1/history.edn", other, Unchecked},
		},
		"a history that is named like results": {{"history.edn", event, Read}, {"results.edn", other, Unchecked}},
		"a failed test without its history": {
			{"1/history.edn", event, Read}, {"2/results.edn", "{:valid? false}", Opaque},
		},
		"a copy in another run": {{"1/a.json", write, Read}, {"2/b.json", read, Read}, {"2/.a.json", write, Unchecked}},
		"a report of etcd": {
			{"client-1/operations.json", request, Read}, {"server-1/member/db", read, Unopened},
			{"history.html", "<p>", Output},
		},
		"the names of etcd": {{"client-1/operations.json", write, Read}, {"server-1/ops.json", read, Read}},
		"a simulated run": {
			{"trace.ndjson", trace, Read}, {"small.ndjson", trace + "\n", Output}, {"ladder.txt", "N1", Output},
			{"summary.txt", read, Unchecked},
		},
		"a history that is named like a trace": {{"trace.ndjson", trace, Read}, {"small.ndjson", read, Unchecked}},
		"a cluster": {
			{"N1/N1-1.journal", binary, Read}, {"trace.ndjson", trace, Output},
			{"N1/node.log.2.zst", binary, Unopened}, {"N1/node.log.1.gz", packed(read), Opaque},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var want, got []string
			for _, f := range files {
				if f.class != "" {
					want = append(want, "in/"+f.path+" "+string(f.class))
				}
			}
			for _, e := range sorted(t, files).Entries {
				got = append(got, e.Path+" "+string(e.Class))
				assert.Equal(t, e.Class == Unchecked || e.Class == Opaque, e.Problem != "", e.Path)
			}
			assert.ElementsMatch(t, want, got)
		})
	}
}

func TestVerdictReplacesOnlyAPass(t *testing.T) {
	files := []file{{path: "a.json", content: write}, {path: "notes"}, {path: "a.zip", content: binary}}
	d := sorted(t, files)
	require.NoError(t, d.Verdict(nil))
	assert.Equal(t, []string{"left out: 1 file without operations: notes", "left out: 1 file, not opened: a.zip"},
		d.Notes())

	d = sorted(t, append(files, file{path: ".b.json", content: read}))
	require.ErrorContains(t, d.Verdict(nil), "in: no verdict: in/.b.json has operations")
	violation := errors.New("violation")
	assert.Equal(t, violation, d.Verdict(violation))

	assert.Equal(t, []string{"in/a.json", "in/.b.json"}, d.AsClients().Inputs[0].Files)
	assert.NoError(t, d.Verdict(nil))
}
