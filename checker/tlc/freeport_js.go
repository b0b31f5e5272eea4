package tlc

import "errors"

// freePort fails, because a browser has no ports. The playground depends on this package, and would
// otherwise have to compile package net.
func freePort() (int, error) { return 0, errors.ErrUnsupported }
