package host

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// machine returns a Machine whose PATH holds only an apt-get, which runs the given shell script.
func machine(t *testing.T, release string, uid int, aptGet string) (Machine, *bytes.Buffer) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	t.Setenv("FAKE", dir)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "apt-get"), []byte("#!/bin/sh\n"+aptGet), 0o755))
	path := filepath.Join(t.TempDir(), "os-release")
	require.NoError(t, os.WriteFile(path, []byte(release), 0o644))
	var log bytes.Buffer
	return Machine{For: "test", Log: &log, OSRelease: path, UID: uid}, &log
}

const installs = `if [ "$1" = install ]; then echo '#!/bin/sh' >"$FAKE/tool"; /bin/chmod +x "$FAKE/tool"; fi`

func TestCommandInstallsOnce(t *testing.T) {
	h, log := machine(t, "ID=ubuntu\n", 0, installs)
	for range 2 {
		path, err := h.Command(t.Context(), "tool", "tool-package", "the tool")
		require.NoError(t, err)
		require.Equal(t, "tool", filepath.Base(path))
	}
	require.Equal(t, "test: installing tool-package with apt-get\n", log.String())
}

// An unreachable source fails the update, but the package may still be available.
func TestCommandInstallsWithoutUpdate(t *testing.T) {
	h, _ := machine(t, "ID=debian\n", 0, `[ "$1" = update ] && exit 100; `+installs)
	_, err := h.Command(t.Context(), "tool", "tool-package", "the tool")
	require.NoError(t, err)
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
			"tool: not found, and apt-get install tool-package failed: apt-get update: exit status 100 no network"},
		{"apt-get lies", "ID=debian\n", 0, "exit 0", "tool: not found: install the tool and put it on PATH"},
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
