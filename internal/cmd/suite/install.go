package main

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

	"multipaxos/checker/host"
	"multipaxos/internal/system/toolcache"
	"multipaxos/internal/text/progress"
	"multipaxos/internal/text/terminal"
)

// A program is something to install, with its package for each client that has one.
type program struct {
	name                  string
	apt, brew, conda, pip string

	works func(context.Context) bool // nil means that it suffices to be on PATH
}

func (p *program) isPresent(ctx context.Context) bool {
	if p.works != nil {
		return p.works(ctx)
	}
	return onPath(p.name)
}

func onPath(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}

// An installer provides programs with the package clients that the machine has.
type installer struct {
	out     io.Writer
	isRoot  bool
	answers io.Reader // the user's terminal, or nil
}

// newInstaller returns nil if the user has forbidden installations.
func newInstaller() *installer {
	if !toolcache.MayInstall() {
		return nil
	}
	in := &installer{out: os.Stdout, isRoot: os.Getuid() == 0}
	if info, err := os.Stdin.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 && terminal.Is(os.Stdout) {
		in.answers = os.Stdin
	}
	return in
}

// A client is a package manager.
type client struct {
	commands  []string // the first that is on PATH is used
	packageOf func(*program) string
	install   func(in *installer, ctx context.Context, command string, programs []*program, packages []string) error
}

var (
	apt   = client{[]string{"apt-get"}, func(p *program) string { return p.apt }, (*installer).runApt}
	brew  = client{[]string{"brew"}, func(p *program) string { return p.brew }, (*installer).runBrew}
	pip   = client{[]string{"pip3", "pip"}, func(p *program) string { return p.pip }, (*installer).runPip}
	conda = client{[]string{"micromamba", "mamba", "conda"}, func(p *program) string { return p.conda },
		(*installer).runConda}
)

// offers returns those of the programs that the client has, and their packages.
func (c client) offers(programs []*program) (offered []*program, packages []string) {
	for _, p := range programs {
		if name := c.packageOf(p); name != "" {
			offered, packages = append(offered, p), append(packages, name)
		}
	}
	return offered, packages
}

// absent returns those of the programs that are missing or do not work.
func absent(ctx context.Context, programs []*program) []*program {
	return slices.DeleteFunc(slices.Clone(programs), func(p *program) bool { return p.isPresent(ctx) })
}

func namesOf(programs []*program) (names []string) {
	for _, p := range programs {
		names = append(names, p.name)
	}
	return names
}

// provide tries one client after another, and returns the programs that are still missing.
func (in *installer) provide(ctx context.Context, missing []*program) []*program {
	for _, c := range []client{apt, brew, pip, conda} {
		i := slices.IndexFunc(c.commands, onPath)
		offered, packages := c.offers(missing)
		if i < 0 || len(offered) == 0 || ctx.Err() != nil {
			continue
		}
		if err := c.install(in, ctx, c.commands[i], offered, packages); err != nil {
			fmt.Fprintf(in.out, "check: %s failed: %v\n", c.commands[i], err)
		}
		missing = absent(ctx, missing)
	}
	return missing
}

// installCommand returns a command with which an administrator can install the programs.
func installCommand(programs []*program) string {
	c, command := brew, "brew install " // Homebrew runs on any Linux too.
	if onPath("apt-get") {
		c, command = apt, "sudo apt-get install "
	}
	_, packages := c.offers(programs)
	return command + strings.Join(packages, " ")
}

func (in *installer) runApt(ctx context.Context, command string, _ []*program, packages []string) error {
	// A fresh machine may hold the lock while it installs its updates.
	aptGet := []string{"env", "DEBIAN_FRONTEND=noninteractive", command, "-q", "-o", "DPkg::Lock::Timeout=120"}
	if !in.isRoot {
		if !onPath("sudo") || !in.confirm(ctx, "run sudo apt-get install "+strings.Join(packages, " ")) {
			return nil
		}
		// Ask for the password before any line of progress can overwrite the prompt.
		if output, err := exec.CommandContext(ctx, "sudo", "true").CombinedOutput(); err != nil {
			return fmt.Errorf("sudo: %w: %s", err, host.LastLine(output))
		}
		aptGet = slices.Insert(aptGet, 0, "sudo")
	}

	updateErr := in.run(ctx, aptGet, "update")
	if err := in.run(ctx, append(aptGet, "install", "-y", "--no-install-recommends"), packages...); err != nil {
		return cmp.Or(updateErr, err) // One unreachable source fails the update, but may not matter.
	}
	return nil
}

// confirm asks the user a question. Without a terminal, the answer is no.
func (in *installer) confirm(ctx context.Context, question string) bool {
	if in.answers == nil {
		return false
	}
	fmt.Fprintf(in.out, "check: %s? [y/N] ", question)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in.answers).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case word := <-answer:
		return word == "y" || word == "yes"
	case <-ctx.Done():
		return false
	}
}

func (in *installer) runBrew(ctx context.Context, command string, programs []*program, packages []string) error {
	if err := in.run(ctx, []string{command, "install"}, packages...); err != nil {
		return err
	}
	for _, p := range absent(ctx, programs) { // Homebrew does not put its Java on PATH.
		prefix, err := exec.CommandContext(ctx, command, "--prefix", p.brew).Output()
		if err != nil {
			return err
		}
		if err := toolcache.Link(filepath.Join(strings.TrimSpace(string(prefix)), "bin", p.name)); err != nil {
			return err
		}
	}
	return nil
}

func (in *installer) runPip(ctx context.Context, command string, programs []*program, packages []string) error {
	return in.installInCache(ctx, programs, packages, command, "install", "--no-deps", "--only-binary=:all:", "--target")
}

func (in *installer) runConda(ctx context.Context, command string, programs []*program, packages []string) error {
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

func cacheDirOf(programs []*program) (string, error) {
	return toolcache.Path(strings.Join(namesOf(programs), "-"))
}

// installInCache runs a command that takes a directory and packages. The programs are linked last,
// so an interrupted installation is never used.
func (in *installer) installInCache(ctx context.Context, programs []*program, packages []string,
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
		if err := toolcache.Link(filepath.Join(dir, "bin", p.name)); err != nil {
			return err
		}
	}
	return nil
}

// run prints a command, and runs it.
func (in *installer) run(ctx context.Context, command []string, args ...string) error {
	command = slices.Concat(command, args)
	fmt.Fprintln(in.out, "check:", strings.Join(command, " "))
	return progress.During("installing", func() error {
		if output, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, host.LastLine(output))
		}
		return nil
	})
}
