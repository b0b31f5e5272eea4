package storetest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"unsafe"
)

// An inotifyPauser stops the child process after each change to a file. It is an inotify instance
// that both processes share, and whose signal is SIGSTOP. The kernel sends that within the system
// call that makes the change, to the thread that calls Commit, so the pauses do not depend on
// timing.
type inotifyPauser struct {
	events *os.File
	script script
}

// eventsDescriptor is the number of inotifyPauser.events in the child.
const eventsDescriptor = 3

func newPauser(s script) (pauser, error) {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("inotify: %w", err)
	}
	p := &inotifyPauser{os.NewFile(uintptr(fd), "inotify"), s}
	if err := p.rearm(); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (p *inotifyPauser) configure(child *os.ProcAttr) {
	child.Files = append(child.Files[:eventsDescriptor], p.events)
	child.Sys = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // Nobody else would resume it.
}

func (p *inotifyPauser) requestPause(*os.Process) {}

// rearm watches new directories, and empties the queue, because an event that repeats the last one
// in the queue raises no signal.
func (p *inotifyPauser) rearm() error {
	const changes = syscall.IN_MODIFY | syscall.IN_CREATE | syscall.IN_DELETE | syscall.IN_MOVE
	fd := int(p.events.Fd())
	if _, err := syscall.InotifyAddWatch(fd, p.script.Progress, changes); err != nil {
		return fmt.Errorf("inotify: %w", err)
	}
	err := filepath.WalkDir(p.script.Dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_, err = syscall.InotifyAddWatch(fd, path, changes)
		}
		return err
	})
	if err == nil {
		err = syscall.SetNonblock(fd, true)
	}

	var events [4096]byte
	for err == nil || err == syscall.EINTR {
		_, err = syscall.Read(fd, events[:])
	}
	if err != syscall.EAGAIN {
		return fmt.Errorf("inotify: %w", err)
	}
	return nil
}

func (p *inotifyPauser) close() { _ = p.events.Close() }

// acceptPauses directs the pauser's signal to the calling goroutine of the child.
func acceptPauses() error {
	runtime.LockOSThread()
	const ownerIsThread = 0 // F_OWNER_TID
	owner := struct{ kind, id int32 }{ownerIsThread, int32(syscall.Gettid())}
	_, _, errno := syscall.Syscall(syscall.SYS_FCNTL, eventsDescriptor, syscall.F_SETOWN_EX,
		uintptr(unsafe.Pointer(&owner)))
	if errno == 0 {
		_, _, errno = syscall.Syscall(syscall.SYS_FCNTL, eventsDescriptor, syscall.F_SETSIG, uintptr(syscall.SIGSTOP))
	}
	if errno == 0 {
		_, _, errno = syscall.Syscall(syscall.SYS_FCNTL, eventsDescriptor, syscall.F_SETFL, syscall.O_ASYNC)
	}
	if errno != 0 {
		return fmt.Errorf("directing the signal of inotify: %w", errno)
	}
	return nil
}
