// Package childproc ends child processes with their parent, and reads their output.
package childproc

import "bytes"

// LastLine returns the last line of a program's output that is not empty.
func LastLine(out []byte) string {
	out = bytes.TrimSpace(out)
	return string(out[bytes.LastIndexByte(out, '\n')+1:])
}
