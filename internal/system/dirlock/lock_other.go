//go:build !unix

package dirlock

import "os"

// Try reports false: this system has no locks on directories.
func Try(*os.File) (taken bool) { return false }
