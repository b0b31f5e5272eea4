package command

import (
	"cmp"
	"os"
	"sync"
)

// stdout is standard output.
var stdout = new(output)

// output remembers a failed write, so that a command on a full disk fails.
type output struct {
	mu  sync.Mutex
	err error
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n, err := os.Stdout.Write(b)
	o.err = cmp.Or(o.err, err)
	return n, err
}

// Fd lets callers detect whether the output is a terminal.
func (o *output) Fd() uintptr { return os.Stdout.Fd() }

// takeError returns the first write error, and clears it.
func (o *output) takeError() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	err := o.err
	o.err = nil
	return err
}
