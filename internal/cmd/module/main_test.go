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

	"multipaxos/internal/testutil/testenv"
)

// library depends on the copy. Its user needs no replace directive, and does not name the copy.
const library = `package pair

import "example.org/team/consensus/checker/nodes"

type node struct{ leads bool }

func (n *node) Do(string, *nodes.Out) bool           { n.leads = true; return true }
func (*node) Receive(int, string, *nodes.Out) bool   { return true }
func (n *node) Status() nodes.Status                 { return nodes.Status{Leads: n.leads} }

func Check() {
	nodes.Main(nodes.Model{Name: "pair", Size: 2, New: func(int) nodes.Node { return new(node) }, May: []string{"N1 lead", "N2 lead"}, Finds: "election safety"})
}
`

const program = `package main

import "example.org/pair"

func main() { pair.Check() }
`

// TestLongPublishedCopyInstalls writes a copy, and a library that requires it, to a file-based
// module proxy. A program fetches the library with go get, and runs. Dependencies come from the
// module cache, so the network is not used.
func TestLongPublishedCopyInstalls(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.IsolateGit(t)
	const path, version = "example.org/team/consensus", "v1.0.0"
	dir := t.TempDir()
	copied, proxy := filepath.Join(dir, "copy"), filepath.Join(dir, "proxy")
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	require.NoError(t, err)
	run := func(in, name string, args ...string) string {
		cmd := exec.Command(name, args...)
		// In the user's module cache, the copy of an earlier run would take the place of this one.
		cmd.Dir, cmd.Env = in, append(os.Environ(), "GOMODCACHE="+filepath.Join(dir, "cache"),
			"GOPROXY=file://"+proxy+",file://"+strings.TrimSpace(string(cache))+"/cache/download,off",
			"GOPRIVATE=", "GONOPROXY=none", "GOSUMDB=off", "GOVCS=*:off", "GOWORK=off", "GOTOOLCHAIN=local",
			"GOFLAGS="+os.Getenv("GOFLAGS")+" -modcacherw")
		output, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s %q:\n%s", name, args, output)
		return string(output)
	}
	newModule := func(name, source, dependency string) (root string) {
		root = filepath.Join(dir, name)
		require.NoError(t, os.Mkdir(root, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, name+".go"), []byte(source), 0o644))
		run(root, "go", "mod", "init", "example.org/"+name)
		run(root, "go", "get", dependency+"@"+version)
		return root
	}

	require.NoError(t, Copy(testenv.Root(), path, copied))
	require.Empty(t, run(copied, "gofmt", "-l", "."))
	load := exec.Command("go", "list", "-C", copied, "-deps", "-test", "-f", "{{/* only errors */}}", "./...")
	output, err := load.CombinedOutput()
	require.NoError(t, err, "%s", output)
	publish(t, copied, filepath.Join(proxy, path, "@v", version), path+"@"+version)

	pair := newModule("pair", library, path+"/checker/nodes")
	publish(t, pair, filepath.Join(proxy, "example.org/pair/@v", version), "example.org/pair@"+version)
	user := newModule("user", program, "example.org/pair")
	require.Contains(t, run(user, "go", "run", ".", "-pages", dir), "N1 and N2 both lead")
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

// Invalid arguments are an error, and nothing is written.
func TestInvalidArguments(t *testing.T) {
	full := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(full, "mine"), nil, 0o644))
	for want, args := range map[string][2]string{
		"is not empty":               {"example.org/m", full},
		`it must start with a host`:  {"paxos", filepath.Join(full, "new")},
		`invalid module path "../m"`: {"../m", filepath.Join(full, "new")},
	} {
		require.ErrorContains(t, Copy(testenv.Root(), args[0], args[1]), want)
	}
	list, err := os.ReadDir(full)
	require.NoError(t, err)
	require.Len(t, list, 1)
}
