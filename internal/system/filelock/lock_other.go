//go:build !unix

package filelock

import "os"

// Try reports false: this system has no locks.
func Try(*os.File) (taken bool) { return false }

// IsTaken reports false: this system has no locks.
func IsTaken(*os.File) bool { return false }

// Release does nothing: this system has no locks.
func Release(*os.File) {}
