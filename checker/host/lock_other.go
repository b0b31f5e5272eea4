//go:build !unix

package host

import "os"

// Lock reports false: this system has no locks on directories.
func Lock(*os.File) (taken bool) { return false }
