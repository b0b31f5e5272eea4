package replicas

import (
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"unsafe"
)

// This file keeps a child process from damaging what its parent test uses.
//
// A child repeats the test's setup, which may empty a directory or a database. Unless the user has
// set Config.Strict, nobody has agreed to that. So the child is confined with Landlock, a sandbox
// of Linux that needs no privileges. It cannot write or delete files outside its directory, and
// from Linux 6.7 on it cannot connect by TCP. From Linux 6.2 on it cannot truncate files either, so
// a child can safely get symbolic links to the files of testdata that are too many to copy. On
// earlier kernels, those files are missing.

// These are from linux/landlock.h and linux/prctl.h. Package syscall lacks them, and x/sys would be
// a new import for each user.
const (
	sysCreateRuleset = 444
	sysAddRule       = 445
	sysRestrictSelf  = 446

	askVersion      = 1
	rulePathBeneath = 1
	setNoNewPrivs   = 38

	writeFile    = 1 << 1
	removeOrMake = 1<<13 - 1<<4 // bits 4 to 12: removing or making each kind of file
	moveFile     = 1 << 13
	truncateFile = 1 << 14
	connectTCP   = 1 << 1 // a right of the network, so its bit is counted apart

	versionWithTruncate = 3
	versionWithTCP      = 4
)

// landlockVersion is 0 if the kernel lacks Landlock, or does not let us use it.
func landlockVersion() int {
	version, _, errno := syscall.Syscall(sysCreateRuleset, 0, 0, askVersion)
	if errno != 0 {
		return 0
	}
	return int(version)
}

// confinesWrites reports whether a confined child can change no file's contents through a link.
func confinesWrites() bool { return landlockVersion() >= versionWithTruncate }

// startConfined starts a command that changes files only within its directory, and opens no TCP
// connection, as far as the kernel can enforce that.
func startConfined(cmd *exec.Cmd) error {
	if landlockVersion() == 0 {
		return cmd.Start()
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the confined thread
		err := confineThread(cmd.Dir)
		if err == nil {
			err = cmd.Start()
		}
		started <- err
	}()
	return <-started
}

// confineThread confines the current thread, and so the processes that it starts, to dir.
func confineThread(dir string) error {
	denied := struct{ files, network uint64 }{files: writeFile | removeOrMake}
	if landlockVersion() >= versionWithTruncate {
		denied.files |= moveFile | truncateFile
	}
	if landlockVersion() >= versionWithTCP {
		denied.network = connectTCP
	}
	ruleset, _, errno := syscall.Syscall(sysCreateRuleset, uintptr(unsafe.Pointer(&denied)), unsafe.Sizeof(denied), 0)
	if errno != 0 {
		return os.NewSyscallError("landlock_create_ruleset", errno)
	}
	defer syscall.Close(int(ruleset))

	for path, access := range map[string]uint64{dir: denied.files, os.DevNull: writeFile} {
		if err := allow(ruleset, path, access); err != nil {
			return err
		}
	}
	if _, _, errno := syscall.Syscall6(syscall.SYS_PRCTL, setNoNewPrivs, 1, 0, 0, 0, 0); errno != 0 {
		return os.NewSyscallError("prctl", errno)
	}
	if _, _, errno := syscall.Syscall(sysRestrictSelf, ruleset, 0, 0); errno != 0 {
		return os.NewSyscallError("landlock_restrict_self", errno)
	}
	return nil
}

// allow adds a rule that permits the given access to path, and to all that lies below it.
func allow(ruleset uintptr, path string, access uint64) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	rule := struct {
		access     uint64
		descriptor int32
	}{access, int32(f.Fd())}
	_, _, errno := syscall.Syscall6(sysAddRule, ruleset, rulePathBeneath, uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
	if errno != 0 {
		return os.NewSyscallError("landlock_add_rule", errno)
	}
	return nil
}
