package install

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/filelock"
	"multipaxos/internal/system/toolcache"
)

// fakes are scripts that stand for package clients. "put DIR NAME..." creates programs.
var fakes = map[string]string{
	"apt-get": `case "$*" in *"install "*" openjdk-25-jre-headless maven z3") put "$HOME" java mvn z3;; esac`,
	"sudo":    `exec "$@"`,
	"brew":    `if [ "$1" = install ]; then put "$HOME" mvn z3; put "$HOME/openjdk@25" java; else echo "$HOME/$2"; fi`,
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
		"Mac":           {clients: "brew java pip3", want: "brew install openjdk@25 maven z3\n", forbid: "pip3"},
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
			assert.Equal(t, c.left, strings.Join(names(left), " "))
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
		"no formula":          {"darwin", "brew", lookup("cvc5", "cvc5"), general + "z3, cvc5"},
	} {
		t.Run(name, func(t *testing.T) {
			fakeMachine(t, strings.Fields(c.clients)...)
			assert.Equal(t, c.want, Advice(t.Context(), c.goos, []*Program{Z3, c.program}))
		})
	}
}

// put writes a script to the PATH of a fakeMachine.
func put(t *testing.T, name, script string) {
	require.NoError(t, os.WriteFile(filepath.Join(os.Getenv("HOME"), "bin", name), []byte("#!/bin/sh\n"+script), 0o755))
}

// debian12 is an apt-get that has only Java 17.
const debian12 = `case "$*" in
	*openjdk-25*) exit 100;;
	--simulate*maven) echo Inst openjdk-17-jre-headless;;
	*" install "*) echo "$*" >>"$HOME/installed";;
	esac`

func unattendedRoot() *Installer {
	return &Installer{Log: io.Discard, IsRoot: true, terminal: func() io.ReadWriteCloser { return nil }}
}

func TestAptInstallsMavenBesideTheUsersJava(t *testing.T) {
	fakeMachine(t)
	put(t, "apt-get", debian12)
	put(t, "java", `echo 'version "25"'`)
	unattendedRoot().Provide(t.Context(), Java, Maven)
	installed, err := os.ReadFile(filepath.Join(os.Getenv("HOME"), "installed"))
	require.NoError(t, err)
	assert.Regexp(t, ` --no-install-recommends maven\n$`, string(installed))
}

func TestJavaOfAptPrecedesAnOlderJava(t *testing.T) {
	fakeMachine(t)
	put(t, "java", `echo 'version "17"'`)
	put(t, "apt-get", `mkdir -p "$HOME/jvm/bin"; echo '#!/bin/sh' >"$HOME/jvm/bin/java"; chmod +x "$HOME/jvm/bin/java"`)
	put(t, "dpkg", `echo "$HOME/jvm/bin"; echo "$HOME/jvm/bin/java"`)
	assert.Empty(t, unattendedRoot().Provide(t.Context(), Java))
}

func TestAptInstallsNoOlderJava(t *testing.T) {
	for _, programs := range [][]*Program{{Java, Maven, Z3}, {Maven, Z3}} {
		fakeMachine(t, "micromamba")
		put(t, "apt-get", debian12)
		assert.NotContains(t, Advice(t.Context(), "linux", programs), "apt-get")

		left := unattendedRoot().Provide(t.Context(), programs...)
		assert.Equal(t, []*Program{Z3}, left, "conda provides the others")
		installed, err := os.ReadFile(filepath.Join(os.Getenv("HOME"), "installed"))
		require.NoError(t, err)
		assert.Regexp(t, `^.* --no-install-recommends z3\n$`, string(installed))
	}
}

func TestOnlyFailuresThatInstallationCuresCountAsAbsent(t *testing.T) {
	for _, c := range []struct {
		program *Program
		script  string
		absent  bool
	}{
		{Java, "echo Error occurred during initialization of VM; exit 1", false},
		{Java, "echo There is insufficient memory for the Java Runtime Environment to continue.; exit 1", false},
		{Java, "echo Unrecognized option: -Xwrong; exit 1", false}, // from JAVA_TOOL_OPTIONS
		{Java, "kill -KILL $$", false},
		{Java, `echo 'java version "1.8.0_392"' >&2`, true},
		{Java, `echo 'openjdk version "21.0.4"' >&2`, true},
		{Java, `echo 'openjdk version "25"' >&2`, false},
		{Java, `echo 'openjdk version "26.0.1"' >&2`, false},
		{Java, "echo Unable to locate a Java Runtime. >&2; exit 1", true},
		{Java, "echo No Java runtime present, requesting install. >&2; exit 1", true},
		{Z3, "echo failed to map segment from shared object >&2; exit 127", false},
		{Z3, "echo another program", true},
	} {
		t.Run(c.script, func(t *testing.T) {
			fakeMachine(t, "pip3", "micromamba")
			put(t, c.program.Name, c.script)
			var out strings.Builder
			assert.Empty(t, (&Installer{Log: &out}).Provide(t.Context(), c.program))
			assert.Equal(t, c.absent, out.Len() > 0, "whether anything was installed: %s", &out)
		})
	}
}

// lockAsOtherCommand takes the lock of the cache, and returns the directory that holds the lock.
func lockAsOtherCommand(t *testing.T) *os.File {
	path, err := toolcache.Path("")
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(path, 0o755))
	dir, err := os.Open(path)
	require.NoError(t, err)
	t.Cleanup(func() { _ = dir.Close() })
	require.False(t, filelock.Try(dir))
	return dir
}

func TestInstallerWaitsForOtherCommandAndUsesItsPrograms(t *testing.T) {
	fakeMachine(t, "micromamba")
	other := lockAsOtherCommand(t)
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		done := make(chan []*Program, 1)
		go func() { done <- (&Installer{Log: &out}).Provide(t.Context(), Java) }()
		synctest.Wait()
		require.Empty(t, done, "the installer has not waited")

		bin := filepath.Join(other.Name(), "bin") // not yet on the PATH of this process
		require.NoError(t, os.Mkdir(bin, 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(bin, "java"), []byte("#!/bin/sh\n"), 0o755))
		require.NoError(t, other.Close())
		assert.Empty(t, <-done)
		assert.Empty(t, out.String())
	})
}

func TestInterruptEndsWaitForOtherCommand(t *testing.T) {
	fakeMachine(t, "micromamba")
	lockAsOtherCommand(t)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var out strings.Builder
		assert.Equal(t, []*Program{Java}, (&Installer{Log: &out}).Provide(ctx, Java))
		assert.Empty(t, out.String())
	})
}
