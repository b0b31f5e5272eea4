// Package clinote tells the user of a command what the command did not use or understand.
//
// Notes go to standard error and never change the exit code, because a script may pass a needless
// flag and parse the output.
package clinote

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/urfave/cli/v3"
)

// Printf prints a note about the command.
func Printf(c *cli.Command, format string, args ...any) {
	fmt.Fprintf(c.Root().ErrWriter, "%s: note: %s\n", c.FullName(), fmt.Sprintf(format, args...))
}

// A watchedFlag is a flag on the command line.
type watchedFlag struct {
	cli.Flag
	read, noted atomic.Bool
}

func (f *watchedFlag) Get() any {
	f.read.Store(true)
	return f.Flag.Get()
}

// Watch records which of the given flags a command's action reads. Call it before the action. If
// the action runs to its end, call noteUnread: a flag whose value nothing has read had no effect.
//
// So an action should read a flag only where it uses it, or else call [NoEffect].
func Watch(c *cli.Command) (noteUnread func()) {
	var watched []*watchedFlag
	visible := c.VisibleFlags()
	c.Flags = slices.Clone(c.Flags)
	for i, f := range c.Flags {
		if f.IsSet() && slices.Contains(visible, f) {
			w := &watchedFlag{Flag: f}
			c.Flags[i], watched = w, append(watched, w)
		}
	}
	return func() {
		for _, f := range watched {
			if !f.read.Load() {
				NoEffect(c, fmt.Sprintf("here; see '%s --help'", c.FullName()), f.Names()[0])
			}
		}
	}
}

// NoEffect prints "--NAME has no effect WHERE", at most once, for each of the named flags that
// [Watch] has found on the command line.
func NoEffect(c *cli.Command, where string, names ...string) {
	for _, f := range c.Flags {
		if w, ok := f.(*watchedFlag); ok && slices.Contains(names, w.Names()[0]) && !w.noted.Swap(true) {
			Printf(c, "--%s has no effect %s", w.Names()[0], where)
		}
	}
}
