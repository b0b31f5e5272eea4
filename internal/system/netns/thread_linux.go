package netns

import (
	"errors"
	"fmt"
	"syscall"
)

func threadID() int { return syscall.Gettid() }

// unshareNetwork moves the calling thread into a new network namespace.
func unshareNetwork() error {
	switch err := syscall.Unshare(syscall.CLONE_NEWNET); {
	case errors.Is(err, syscall.EPERM):
		return errors.New("no permission to create a network namespace: " +
			"run as root, or under 'unshare --user --map-root-user'")
	case err != nil:
		return fmt.Errorf("cannot create a network namespace: %w", err)
	}
	return nil
}
