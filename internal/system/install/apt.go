package install

// This file installs Debian's packages. A distribution's default Java may be too old, and its Maven
// depends on that Java, so the installer first asks apt what it would install.

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/toolcache"
)

func (in *Installer) runApt(ctx context.Context, command string, _ []*Program, packages []string) error {
	// A fresh machine may hold the lock while it installs its updates.
	aptGet := []string{"env", "DEBIAN_FRONTEND=noninteractive", command, "-q", "-o", "DPkg::Lock::Timeout=120"}
	action := command + " install " + strings.Join(packages, " ")
	if in.IsRoot && !in.confirm(ctx, action, true) {
		return nil
	}
	if !in.IsRoot {
		if !onPath("sudo") || !in.confirm(ctx, "sudo "+action, false) {
			return nil
		}
		// Ask for the password before any line of progress can overwrite the prompt.
		if output, err := exec.CommandContext(ctx, "sudo", "true").CombinedOutput(); err != nil {
			return fmt.Errorf("sudo: %w: %s", err, childproc.LastLine(output))
		}
		aptGet = slices.Insert(aptGet, 0, "sudo")
	}

	updateErr := in.run(ctx, aptGet, "update")
	if aptLacksJava(ctx, packages) {
		fmt.Fprintf(in.Log, "%s: %s does not offer %s\n", in.For, command, Java.release)
		if packages = slices.DeleteFunc(packages, bringsJava); len(packages) == 0 {
			return updateErr
		}
	}
	if err := in.run(ctx, append(aptGet, "install", "-y", "--no-install-recommends"), packages...); err != nil {
		return cmp.Or(updateErr, err) // One unreachable source fails the update, but may not matter.
	}
	if slices.Contains(packages, Java.Apt) && !Java.isPresent(ctx) {
		return linkAptJava(ctx)
	}
	return nil
}

// bringsJava reports whether a Debian package installs a Java. Maven depends on the distribution's
// default Java, unless another is installed.
func bringsJava(name string) bool { return name == Java.Apt || name == Maven.Apt }

var plannedJava = regexp.MustCompile(`(?m)^Inst openjdk-(\d+)-`)

// aptLacksJava reports whether the packages need a Java, and apt would install none or an old one.
func aptLacksJava(ctx context.Context, packages []string) bool {
	packages = slices.DeleteFunc(slices.Clone(packages), func(name string) bool { return !bringsJava(name) })
	if len(packages) == 0 || hasOwnJava(ctx) {
		return false
	}
	args := append([]string{"--simulate", "install", "--no-install-recommends"}, packages...)
	plan, err := exec.CommandContext(ctx, "apt-get", args...).Output()
	return err != nil || slices.ContainsFunc(plannedJava.FindAllSubmatch(plan, -1), func(match [][]byte) bool {
		version, _ := strconv.Atoi(string(match[1]))
		return version < JavaVersion
	})
}

// hasOwnJava reports whether the user has a usable Java. One in the cache does not count, because
// a Java that comes with Maven would precede it on PATH.
func hasOwnJava(ctx context.Context) bool {
	path, _ := exec.LookPath(Java.Name)
	cache, err := toolcache.Path("")
	return Java.isPresent(ctx) && (err != nil || !strings.HasPrefix(path, cache))
}

// linkAptJava puts the Java of apt before an older one that hides it.
func linkAptJava(ctx context.Context) error {
	files, err := exec.CommandContext(ctx, "dpkg", "--listfiles", Java.Apt).Output()
	for file := range strings.SplitSeq(string(files), "\n") {
		if strings.HasSuffix(file, "/bin/java") {
			return toolcache.Link(file)
		}
	}
	return err
}
