package host

import (
	"bytes"
	"cmp"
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

func (e *MissingToolError) Error() string { return fmt.Sprintf("%s: %s", e.Tool, e.Hint) }

// A Machine is the host on which programs are looked up. Tests substitute their own.
type Machine struct {
	For       string    // For names the calling program; it prefixes each line of Log.
	Log       io.Writer // Log receives a line for each package that is installed.
	OSRelease string    // OSRelease is the path of os-release(5).
	UID       int

	noInstall bool
}

// ThisMachine returns the real host. If make check has installed tools in the user's cache, it adds
// them to PATH. With MULTIPAXOS_NO_INSTALL in the environment, the machine installs nothing.
func ThisMachine(who string, log io.Writer) Machine {
	toolcache.Use()
	return Machine{For: who, Log: log, OSRelease: "/etc/os-release", UID: os.Getuid(), noInstall: !toolcache.MayInstall()}
}

// Command returns the path of a program. As root on Debian and its derivatives, it installs
// debianPackage if the program is missing. The error is a *[MissingToolError] that describes the
// program as what.
func (m Machine) Command(ctx context.Context, name, debianPackage, what string) (string, error) {
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	missing := &MissingToolError{Tool: name, Hint: "not found: install " + what + " and put it on PATH"}
	if !m.isDebian() {
		return "", missing
	}
	if m.UID != 0 || m.noInstall {
		missing.Hint = fmt.Sprintf("not found: install %s (as root: apt-get install %s)", what, debianPackage)
		return "", missing
	}
	if err := m.aptInstall(ctx, debianPackage); err != nil {
		missing.Hint = fmt.Sprintf("not found, and apt-get install %s failed: %v", debianPackage, err)
		return "", missing
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", missing
	}
	return path, nil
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
		for _, id := range strings.Fields(strings.Trim(value, `"'`)) {
			if id == "debian" || id == "ubuntu" {
				return true
			}
		}
	}
	return false
}

func (m Machine) aptInstall(ctx context.Context, pkg string) error {
	fmt.Fprintf(m.Log, "%s: installing %s with apt-get\n", m.For, pkg)
	wait := "DPkg::Lock::Timeout=120" // A fresh machine may be installing its updates.
	updated := aptGet(ctx, "update", "-q", "-o", wait)
	if err := aptGet(ctx, "install", "-q", "-y", "--no-install-recommends", "-o", wait, pkg); err != nil {
		return cmp.Or(updated, err) // One unreachable source fails the update, but may not matter.
	}
	return nil
}

func aptGet(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "apt-get", args...)
	cmd.Env = append(os.Environ(), "DEBIAN_FRONTEND=noninteractive")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("apt-get %s: %w %s", args[0], err, LastLine(out))
	}
	return nil
}

// LastLine returns the last line of a program's output that is not empty.
func LastLine(out []byte) string {
	out = bytes.TrimSpace(out)
	return string(out[bytes.LastIndexByte(out, '\n')+1:])
}
