package install

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"multipaxos/internal/system/toolcache"
)

// A MissingToolError names a missing program and says how to install it.
type MissingToolError struct{ Tool, Hint string }

func (e *MissingToolError) Error() string {
	if cache, err := toolcache.Path(""); err == nil && strings.HasPrefix(e.Tool, cache+string(os.PathSeparator)) {
		return fmt.Sprintf("%s: %s; to install it again, delete %s", e.Tool, e.Hint, cache)
	}
	return fmt.Sprintf("%s: %s", e.Tool, e.Hint)
}

// A Machine is the host on which programs are looked up. Tests substitute their own.
type Machine struct {
	For       string    // For names the calling program; it prefixes each line of Log.
	Log       io.Writer // Log receives each command that installs something. Without it, none runs.
	OSRelease string    // OSRelease is the path of os-release(5).
	UID       int

	noInstall bool
}

// ThisMachine returns the real host. If tools have been installed in the user's cache, it adds
// them to PATH. With MULTIPAXOS_NO_INSTALL in the environment, the machine installs nothing.
func ThisMachine(who string, log io.Writer) Machine {
	toolcache.Use()
	return Machine{For: who, Log: log, OSRelease: "/etc/os-release", UID: os.Getuid(), noInstall: !toolcache.MayInstall()}
}

// Command returns the path of a program. If that is missing, Command installs it as make check does,
// and in a terminal it asks before it installs outside the user's cache. Programs other than java,
// mvn and z3 can only come from debianPackage. The error is a *[MissingToolError] that describes the
// program as what.
func (m Machine) Command(ctx context.Context, name, debianPackage, what string) (string, error) {
	if !m.noInstall && m.Log != nil {
		installer := Installer{For: m.For, Log: m.Log, IsRoot: m.UID == 0, NoApt: !m.isDebian()}
		installer.Provide(ctx, lookup(name, debianPackage))
	}
	path, err := exec.LookPath(name)
	switch {
	case err == nil:
		return path, nil
	case m.isDebian() && !aptLacksJava(ctx, []string{debianPackage}):
		return "", &MissingToolError{Tool: name,
			Hint: fmt.Sprintf("not found: install %s (as root: apt-get install %s)", what, debianPackage)}
	}
	return "", &MissingToolError{Tool: name, Hint: "not found: install " + what + " and put it on PATH"}
}

// isDebian reports whether the machine runs Debian or a derivative.
func (m Machine) isDebian() bool {
	text, err := os.ReadFile(m.OSRelease)
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if key != "ID" && key != "ID_LIKE" {
			continue
		}
		for id := range strings.FieldsSeq(strings.Trim(value, `"'`)) {
			if id == "debian" || id == "ubuntu" {
				return true
			}
		}
	}
	return false
}
