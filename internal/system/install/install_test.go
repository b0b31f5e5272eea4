package install

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/toolcache"
)

// fakes are scripts that stand for package clients. "put DIR NAME..." creates programs.
var fakes = map[string]string{
	"apt-get": `case "$*" in *"install "*" default-jre-headless maven z3") put "$HOME" java mvn z3;; esac`,
	"sudo":    `exec "$@"`,
	"brew":    `if [ "$1" = install ]; then put "$HOME" mvn z3; put "$HOME/openjdk" java; else echo "$HOME/$2"; fi`,
	"pip3": `case "$PIP_REQUIRE_VIRTUALENV $*" in "0 "*" --no-user"*) ;; *) exit 3;; esac # as if configured so
		read -r line <"$8"; case "$6 $line" in "--require-hashes z3-solver=="*" --hash="*) put "$5" z3;; esac`,
	"micromamba": `put "$7" java mvn`,
	"java":       `echo Unable to locate a Java Runtime; exit 1`,
	"conda":      `echo no network; exit 1`,
}

// fakeMachine leaves only the named fakes on PATH, and an empty cache.
func fakeMachine(t *testing.T, names ...string) {
	const put = `put() { d=$1/bin; shift; mkdir -p "$d"; for p; do
		printf '#!/bin/sh\necho Z3 version 17\n' >"$d/$p"; chmod +x "$d/$p"; done; }`
	home := t.TempDir()
	bin := filepath.Join(home, "bin")
	require.NoError(t, os.Mkdir(bin, 0o755))
	for _, name := range []string{"env", "mkdir", "chmod", "true", "sh"} {
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, filepath.Join(bin, name)))
	}
	for _, name := range names {
		require.NoError(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+put+"\n"+fakes[name]), 0o755))
	}
	t.Setenv("HOME", home)
	t.Setenv("PATH", bin)
	t.Setenv("XDG_CACHE_HOME", "")
	t.Setenv(toolcache.JarVariable, "")
}

type fakeTerminal struct {
	io.Reader
	io.Writer
}

func (fakeTerminal) Close() error { return nil }

func TestInstallerUsesAvailableClients(t *testing.T) {
	for name, c := range map[string]struct {
		clients, answer    string // without an answer, there is no terminal
		isRoot             bool
		left, want, forbid string
	}{
		"root":          {clients: "apt-get sudo pip3", isRoot: true, want: "maven z3\n", forbid: "sudo"},
		"root agrees":   {clients: "apt-get sudo pip3", isRoot: true, answer: "y\n", want: "[y/N]", forbid: "pip3"},
		"root declines": {clients: "apt-get pip3 micromamba", isRoot: true, answer: "n\n", want: "pip3", forbid: "check: env"},
		"sudo":          {clients: "apt-get sudo pip3", answer: "Y\n", want: "check: sudo env", forbid: "pip3"},
		"declined":      {clients: "apt-get sudo pip3 micromamba", answer: "\n", want: "[y/N]", forbid: "check: sudo"},
		"no terminal":   {clients: "apt-get sudo pip3", left: "java mvn", want: "pip3", forbid: "apt-get"},
		"only a cache":  {clients: "pip3 micromamba", answer: "n\n", want: "micromamba", forbid: "[y/N]"},
		"Mac":           {clients: "brew java pip3", want: "brew install openjdk maven z3\n", forbid: "pip3"},
		"Mac declines":  {clients: "brew java pip3", answer: "\n", left: "java mvn", want: "[y/N]", forbid: ": brew"},
		"offline":       {clients: "conda", left: "java mvn z3", want: "exit status 1: no network", forbid: "z3"},
	} {
		t.Run(name, func(t *testing.T) {
			fakeMachine(t, strings.Fields(c.clients)...)
			var out strings.Builder
			in := &Installer{For: "check", Log: &out, IsRoot: c.isRoot, terminal: func() io.ReadWriteCloser {
				if c.answer == "" {
					return nil
				}
				return fakeTerminal{strings.NewReader(c.answer), &out}
			}}
			left := in.Provide(t.Context(), Java, Maven, Z3)
			assert.Equal(t, c.left, strings.Join(Names(left), " "))
			assert.Contains(t, out.String(), c.want)
			assert.NotContains(t, out.String(), c.forbid)
		})
	}
}

func TestAdviceFitsPlatform(t *testing.T) {
	const general = "use your system's package manager to put these on PATH: "
	for name, c := range map[string]struct {
		goos, clients string
		program       *Program
		want          string
	}{
		"Debian":              {"linux", "apt-get brew", Maven, "sudo apt-get install z3 maven"},
		"other Linux":         {"linux", "", Maven, general + "z3, mvn"},
		"Linux with Homebrew": {"linux", "brew", Maven, "brew install z3 maven"},
		"Mac":                 {"darwin", "", Maven, "brew install z3 maven"},
		"no formula":          {"darwin", "brew", Lookup("cvc5", "cvc5"), general + "z3, cvc5"},
	} {
		t.Run(name, func(t *testing.T) {
			fakeMachine(t, strings.Fields(c.clients)...)
			assert.Equal(t, c.want, Advice(c.goos, []*Program{Z3, c.program}))
		})
	}
}
