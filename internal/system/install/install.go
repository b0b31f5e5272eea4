// Package install provides Java, Maven, z3 and other programs with the package clients that the
// machine has. Every command that installs a program does so through this package.
//
// The clients are tried in this order: apt and Homebrew, then pip for z3, and micromamba, mamba or
// conda for Java and Maven. The wheel of z3 is pinned by its SHA-256, while the other clients
// install the versions that they offer, but never a Java before [JavaVersion]. Maven, pip and conda
// also keep downloads in their own caches, such as ~/.m2.
package install

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/filelock"
	"multipaxos/internal/system/toolcache"
	"multipaxos/internal/text/progress"
)

// An Installer provides programs. In a terminal, it asks before it uses a client that installs
// outside the user's cache.
type Installer struct {
	For    string    // the calling program; it prefixes each line
	Log    io.Writer // receives each command that runs, and each that fails
	IsRoot bool
	NoApt  bool

	terminal func() io.ReadWriteCloser // replaces openTerminal in tests

	env []string // further variables for the commands
}

// mu keeps two goroutines from installing, or asking, at once.
var mu sync.Mutex

// A client is a package manager.
type client struct {
	commands  []string // the first that is on PATH is used
	packageOf func(*Program) string
	install   func(in *Installer, ctx context.Context, command string, programs []*Program, packages []string) error
}

var (
	apt   = client{[]string{"apt-get"}, func(p *Program) string { return p.Apt }, (*Installer).runApt}
	brew  = client{[]string{"brew"}, func(p *Program) string { return p.Brew }, (*Installer).runBrew}
	pip   = client{[]string{"pip3", "pip"}, func(p *Program) string { return p.Pip }, (*Installer).runPip}
	conda = client{[]string{"micromamba", "mamba", "conda"}, func(p *Program) string { return p.Conda },
		(*Installer).runConda}
)

// offers returns those of the programs that the client has, and their packages.
func (c client) offers(programs []*Program) (offered []*Program, packages []string) {
	for _, p := range programs {
		if name := c.packageOf(p); name != "" {
			offered, packages = append(offered, p), append(packages, name)
		}
	}
	return offered, packages
}

// Provide tries one client after another, and returns the programs that are still missing.
func (in *Installer) Provide(ctx context.Context, programs ...*Program) (missing []*Program) {
	mu.Lock()
	defer mu.Unlock()
	if missing = Absent(ctx, programs...); len(missing) == 0 {
		return nil
	}
	defer lockCache(ctx)()
	toolcache.Refresh() // Another command may have installed the programs meanwhile.
	missing = Absent(ctx, missing...)
	clients := []client{apt, brew, pip, conda}
	if in.NoApt {
		clients = clients[1:]
	}
	for _, c := range clients {
		i := slices.IndexFunc(c.commands, onPath)
		offered, packages := c.offers(missing)
		if i < 0 || len(offered) == 0 || ctx.Err() != nil {
			continue
		}
		if err := c.install(in, ctx, c.commands[i], offered, packages); err != nil {
			fmt.Fprintf(in.Log, "%s: %s failed: %v\n", in.For, c.commands[i], err)
		}
		missing = Absent(ctx, missing...)
	}
	return missing
}

// lockCache waits until no other process installs, or ctx ends. An installation empties its directory
// first, so a second one would delete the programs that the first command is running.
func lockCache(ctx context.Context) (unlock func()) {
	path, err := toolcache.Path("")
	if err != nil || os.MkdirAll(path, 0o755) != nil {
		return func() {} // Without a cache, only the system's clients can install, and they have locks.
	}
	dir, _ := os.Open(path) // A nil file is never locked.
	_ = progress.During("waiting for another command to finish installing", func() error {
		for filelock.Try(dir) && ctx.Err() == nil {
			time.Sleep(100 * time.Millisecond)
		}
		return nil
	})
	return func() { _ = dir.Close() }
}

// Advice tells an administrator how to install the programs on the operating system goos. It is a
// command if the machine's package manager is known to have them all.
func Advice(ctx context.Context, goos string, programs []*Program) string {
	if _, packages := apt.offers(programs); len(packages) == len(programs) && onPath("apt-get") &&
		!aptLacksJava(ctx, packages) {
		return "sudo apt-get install " + strings.Join(packages, " ")
	}
	if _, packages := brew.offers(programs); len(packages) == len(programs) && (goos == "darwin" || onPath("brew")) {
		return "brew install " + strings.Join(packages, " ")
	}
	return "use your system's package manager to put these on PATH: " + List(programs)
}

// openTerminal returns the user's terminal, or nil if nobody is there to answer. The output of this
// process would not do for a question, since it may go to a file.
func openTerminal() io.ReadWriteCloser {
	input, err := os.Stdin.Stat()
	if err != nil || input.Mode()&os.ModeCharDevice == 0 || os.Getenv("CI") != "" {
		return nil
	}
	if null, err := os.Stat(os.DevNull); err == nil && os.SameFile(input, null) {
		return nil
	}
	terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	return terminal
}

// confirm asks the user whether to run a command. Without a terminal, it returns unattended.
func (in *Installer) confirm(ctx context.Context, command string, unattended bool) bool {
	open := openTerminal
	if in.terminal != nil {
		open = in.terminal
	}
	terminal := open()
	if terminal == nil {
		return unattended
	}
	defer terminal.Close()

	fmt.Fprintf(terminal, "%s: run %s? [y/N] ", in.For, command)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(terminal).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case word := <-answer:
		return word == "y" || word == "yes"
	case <-ctx.Done():
		return false
	}
}

func (in *Installer) runBrew(ctx context.Context, command string, programs []*Program, packages []string) error {
	if !in.confirm(ctx, command+" install "+strings.Join(packages, " "), true) {
		return nil
	}
	if err := in.run(ctx, []string{command, "install"}, packages...); err != nil {
		return err
	}
	for _, p := range Absent(ctx, programs...) { // Homebrew does not put its Java on PATH.
		prefix, err := exec.CommandContext(ctx, command, "--prefix", p.Brew).Output()
		if err != nil {
			return err
		}
		if err := toolcache.Link(filepath.Join(strings.TrimSpace(string(prefix)), "bin", p.Name)); err != nil {
			return err
		}
	}
	return nil
}

func (in *Installer) runPip(ctx context.Context, command string, programs []*Program, packages []string) error {
	// pip takes hashes only from a file.
	file, err := os.CreateTemp("", "requirements-*.txt")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.WriteString(strings.Join(packages, "\n") + "\n")
	if err := cmp.Or(err, file.Close()); err != nil {
		return err
	}

	// The user's settings for mirrors apply, but not those for where packages go. Only the
	// environment can override require-virtualenv, which has two names.
	inCache := *in
	inCache.env = []string{"PIP_REQUIRE_VIRTUALENV=0", "PIP_REQUIRE_VENV=0"}
	args := []string{"--require-hashes", "--requirement", file.Name(), "--no-user", "--prefix=", "--root=/"}
	return inCache.installInCache(ctx, programs, args,
		command, "install", "--no-deps", "--only-binary=:all:", "--target")
}

func (in *Installer) runConda(ctx context.Context, command string, programs []*Program, packages []string) error {
	err := in.installInCache(ctx, programs, packages, command, "create", "--yes", "--override-channels",
		"--channel", "conda-forge", "--prefix")
	if err != nil {
		return err
	}
	dir, err := cacheDirOf(programs)
	if err != nil {
		return err
	}
	return useSystemTrustStore(filepath.Join(dir, "lib/jvm/lib/security/cacerts"))
}

// useSystemTrustStore replaces a Java's own list of certificate authorities by that of the system,
// if there is one. Distributions do the same, and Maven needs it behind a company's proxy.
func useSystemTrustStore(own string) error {
	for _, system := range []string{"/etc/ssl/certs/java/cacerts", "/etc/pki/java/cacerts"} {
		if _, err := os.Stat(system); err == nil && os.Remove(own) == nil {
			return os.Symlink(system, own)
		}
	}
	return nil
}

func cacheDirOf(programs []*Program) (string, error) {
	return toolcache.Path(strings.Join(names(programs), "-"))
}

// installInCache runs a command that takes a directory and packages. The programs are linked last,
// so an interrupted installation is never used.
func (in *Installer) installInCache(ctx context.Context, programs []*Program, packages []string,
	command ...string) error {
	dir, err := cacheDirOf(programs)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := in.run(ctx, append(command, dir), packages...); err != nil {
		return err
	}

	for _, p := range programs {
		if err := toolcache.Link(filepath.Join(dir, "bin", p.Name)); err != nil {
			return err
		}
	}
	return nil
}

// run prints a command, and runs it.
func (in *Installer) run(ctx context.Context, command []string, args ...string) error {
	command = slices.Concat(command, args)
	fmt.Fprintf(in.Log, "%s: %s\n", in.For, strings.Join(command, " "))
	return progress.During("installing", func() error {
		cmd := exec.CommandContext(ctx, command[0], command[1:]...)
		cmd.Env = append(cmd.Environ(), in.env...)
		if output, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, childproc.LastLine(output))
		}
		return nil
	})
}
