package main

import (
	"archive/zip"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const program = `package main

import "example.org/multipaxos/checker/nodes"

type node struct{ leads bool }

func (n *node) Do(string, *nodes.Out) bool           { n.leads = true; return true }
func (*node) Receive(int, string, *nodes.Out) bool   { return true }
func (n *node) Status() nodes.Status                 { return nodes.Status{Leads: n.leads} }

func main() {
	nodes.Main(nodes.Model{Name: "pair", Size: 2, New: func(int) nodes.Node { return new(node) }, May: []string{"N1 lead", "N2 lead"}, Finds: "election safety"})
}
`

// TestLongPublishedCopyInstalls writes a copy to a file-based module proxy. Another module fetches
// it with go get, and runs. Dependencies come from the module cache, so the network is not used.
func TestLongPublishedCopyInstalls(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles for some seconds")
	}
	const path, version = "example.org/multipaxos", "v1.0.0"
	dir := t.TempDir()
	copied, proxy, user := filepath.Join(dir, "copy"), filepath.Join(dir, "proxy"), filepath.Join(dir, "user")
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	require.NoError(t, err)
	run := func(name string, args ...string) string {
		cmd := exec.Command(name, args...)
		cmd.Dir = user
		cmd.Env = append(os.Environ(), "GOPROXY=file://"+proxy+",file://"+strings.TrimSpace(string(cache))+
			"/cache/download,off", "GOPRIVATE=", "GONOPROXY=none", "GOSUMDB=off", "GOVCS=*:off", "GOFLAGS=-modcacherw",
			"GOWORK=off", "GOTOOLCHAIN=local")
		output, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s %q:\n%s", name, args, output)
		return string(output)
	}
	require.NoError(t, os.Mkdir(user, 0o755))
	require.NoError(t, Copy("../..", path, copied))
	require.Empty(t, run("gofmt", "-l", copied))
	publish(t, copied, filepath.Join(proxy, path, "@v", version), path+"@"+version)

	require.NoError(t, os.WriteFile(filepath.Join(user, "main.go"), []byte(program), 0o644))
	run("go", "mod", "init", "example.org/user")
	run("go", "get", path+"/checker/nodes@"+version)
	require.Contains(t, run("go", "run", ".", "-pages", dir), "N1 and N2 both lead")
}

// publish writes one version to the proxy. Nested modules are left out.
func publish(t *testing.T, dir, to, prefix string) {
	mod, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(filepath.Dir(to), 0o755))
	require.NoError(t, os.WriteFile(to+".mod", mod, 0o644))
	require.NoError(t, os.WriteFile(to+".info",
		[]byte(`{"Version":"`+filepath.Base(to)+`","Time":"2026-01-01T00:00:00Z"}`), 0o644))
	file, err := os.Create(to + ".zip")
	require.NoError(t, err)
	w := zip.NewWriter(file)
	require.NoError(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		if d.IsDir() {
			if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil {
				return fs.SkipDir
			}
			return nil
		}
		name, err := filepath.Rel(dir, path)
		require.NoError(t, err)
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		f, err := w.Create(prefix + "/" + filepath.ToSlash(name))
		require.NoError(t, err)
		_, err = f.Write(text)
		return err
	}))
	require.NoError(t, errors.Join(w.Close(), file.Close()))
}

func TestRenameModulePath(t *testing.T) {
	for old, renamed := range map[string]string{
		"module multipaxos\n":                    "module example.org/m\n",
		"\tmultipaxos v0.0.0\n":                  "\texample.org/m v0.0.0\n",
		"replace multipaxos => ../..\n":          "replace example.org/m => ../..\n",
		"go get multipaxos/checker/nodes":        "go get example.org/m/checker/nodes",
		"-gcflags='multipaxos/impl/paxos=-d'":    "-gcflags='example.org/m/impl/paxos=-d'",
		`{"format":"multipaxos-trace"}`:          `{"format":"multipaxos-trace"}`,
		"cd $SRC/multipaxos/fuzz; multipaxos/ x": "cd $SRC/multipaxos/fuzz; multipaxos/ x",
	} {
		require.Equal(t, renamed, string(newRenamer("example.org/m").rename("go.mod", []byte(old))))
	}
	source := newRenamer("example.org/m").rename("a.go",
		[]byte("package a\n\nimport (\n\t\"fmt\"\n\t\"multipaxos/impl/bank\"\n)\n"))
	require.Equal(t, "package a\n\nimport (\n\t\"example.org/m/impl/bank\"\n\t\"fmt\"\n)\n", string(source))
}

// Invalid arguments are an error, and nothing is written.
func TestInvalidArguments(t *testing.T) {
	full := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(full, "mine"), nil, 0o644))
	for want, args := range map[string][2]string{
		"is not empty":               {"example.org/m", full},
		`it must start with a host`:  {"multipaxos", filepath.Join(full, "new")},
		`invalid module path "../m"`: {"../m", filepath.Join(full, "new")},
	} {
		require.ErrorContains(t, Copy("../..", args[0], args[1]), want)
	}
	list, err := os.ReadDir(full)
	require.NoError(t, err)
	require.Len(t, list, 1)
}
