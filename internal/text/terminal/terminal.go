// Package terminal tells whether output can show progress on a line that is later overwritten.
package terminal

import (
	"io"
	"os"

	"golang.org/x/term"
)

// EraseLine is the ANSI sequence that returns to the start of the line and erases it.
const EraseLine = "\r\x1b[K"

// Is reports whether a line written to w can be overwritten, unlike in a CI log.
func Is(w io.Writer) bool {
	f, ok := w.(interface{ Fd() uintptr })
	return ok && os.Getenv("CI") == "" && os.Getenv("TERM") != "dumb" && term.IsTerminal(int(f.Fd()))
}
