package progress

import (
	"io"
	"os"
)

// EraseLine is the ANSI sequence that returns to the start of the line and erases it.
const EraseLine = "\r\x1b[K"

// IsTerminal reports whether a line written to w can be overwritten, unlike in a CI log. Any
// character device counts, since an exact test would make the fuzzer compile golang.org/x/sys.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(interface{ Fd() uintptr })
	if !ok || os.Getenv("CI") != "" || os.Getenv("TERM") == "dumb" {
		return false
	}
	for _, stream := range []*os.File{os.Stdout, os.Stderr} {
		if stream.Fd() == f.Fd() {
			info, err := stream.Stat()
			return err == nil && info.Mode()&os.ModeCharDevice != 0
		}
	}
	return false
}
