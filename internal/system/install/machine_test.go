package install

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/toolcache"
)

// machine returns a Machine whose PATH holds only an apt-get, which runs the given shell script.
func machine(t *testing.T, release string, uid int, aptGet string) (Machine, *bytes.Buffer) {
	dir := t.TempDir()
	require.NoError(t, os.Symlink("/usr/bin/env", filepath.Join(dir, "env")))
	t.Setenv("CI", "true") // Nobody answers a question.
	t.Setenv("PATH", dir)
	t.Setenv("FAKE", dir)
	t.Setenv("HOME", t.TempDir()) // The user's cache may have the real programs.
	t.Setenv("XDG_CACHE_HOME", "")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "apt-get"), []byte("#!/bin/sh\n"+aptGet), 0o755))
	path := filepath.Join(t.TempDir(), "os-release")
	require.NoError(t, os.WriteFile(path, []byte(release), 0o644))
	var log bytes.Buffer
	return Machine{For: "test", Log: &log, OSRelease: path, UID: uid}, &log
}

const installs = `case "$*" in *" install "*) echo '#!/bin/sh' >"$FAKE/tool"; /bin/chmod +x "$FAKE/tool";; esac`

func TestCommandInstallsOnce(t *testing.T) {
	h, log := machine(t, "ID=ubuntu\n", 0, installs)
	for range 2 {
		path, err := h.Command(t.Context(), "tool", "tool-package", "the tool")
		require.NoError(t, err)
		require.Equal(t, "tool", filepath.Base(path))
	}
	require.Regexp(t, `^test: .* update\ntest: .* install .* tool-package\n$`, log.String())
}

// An unreachable source fails the update, but the package may still be available.
func TestCommandInstallsWithoutUpdate(t *testing.T) {
	h, _ := machine(t, "ID=debian\n", 0, `case "$*" in *update) exit 100;; esac; `+installs)
	_, err := h.Command(t.Context(), "tool", "tool-package", "the tool")
	require.NoError(t, err)
}

// Without privileges and without Debian, make proof gets z3 as make check does.
func TestCommandInstallsInCache(t *testing.T) {
	h, _ := machine(t, "ID=fedora\n", 1000, "")
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", "")
	const pip = `#!/bin/sh
		/bin/mkdir -p "$5/bin"; printf '#!/bin/sh\necho Z3 version 4' >"$5/bin/z3"; /bin/chmod +x "$5/bin/z3"`
	require.NoError(t, os.WriteFile(filepath.Join(os.Getenv("FAKE"), "pip3"), []byte(pip), 0o755))
	path, err := h.Command(t.Context(), "z3", "z3", "z3")
	require.NoError(t, err)
	require.Contains(t, path, os.Getenv("HOME"))
}

func TestCommandObeysNoInstall(t *testing.T) {
	fake, log := machine(t, "ID=debian\n", 0, installs)
	t.Setenv("MULTIPAXOS_NO_INSTALL", "1")
	h := ThisMachine("test", log)
	h.OSRelease, h.UID = fake.OSRelease, 0
	_, err := h.Command(t.Context(), "tool", "tool-package", "the tool")
	require.ErrorContains(t, err, "tool: not found")
	require.Empty(t, log.String())
}

func TestCommandMissing(t *testing.T) {
	for _, c := range []struct {
		name, release string
		uid           int
		aptGet, want  string
	}{
		{"not a Debian", "ID=fedora\n", 0, installs, "tool: not found: install the tool and put it on PATH"},
		{"not root", "ID=debian\n", 1000, installs,
			"tool: not found: install the tool (as root: apt-get install tool-package)"},
		{"apt-get fails", "ID_LIKE=debian\n", 0, "echo no network; exit 100",
			"tool: not found: install the tool (as root: apt-get install tool-package)"},
		{"apt-get lies", "ID=debian\n", 0, "exit 0",
			"tool: not found: install the tool (as root: apt-get install tool-package)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			h, _ := machine(t, c.release, c.uid, c.aptGet)
			_, err := h.Command(t.Context(), "tool", "tool-package", "the tool")
			var missing *MissingToolError
			require.ErrorAs(t, err, &missing)
			require.EqualError(t, err, c.want)
		})
	}
}

// A program that cannot start is not installed again, and a cached one may hide any other on PATH.
func TestErrorOfCachedToolSaysHowToInstallItAgain(t *testing.T) {
	machine(t, "", 0, "")
	cache, err := toolcache.Path("")
	require.NoError(t, err)
	cached := &MissingToolError{Tool: filepath.Join(cache, "bin-first", "java"), Hint: "broken"}
	require.ErrorContains(t, cached, "broken; to install it again, delete "+cache)
	require.EqualError(t, &MissingToolError{Tool: "/usr/bin/java", Hint: "broken"}, "/usr/bin/java: broken")
}
