package suspect

import (
	"fmt"
	"path"
	"reflect"
	"regexp"
	"strconv"
	"strings"
)

// This file turns the stack trace of a panic in a simulated run into a list of calls, so that a
// report can show where the protocol's code panicked.

// A Frame is a call on the stack of a panic.
type Frame struct {
	Function string // without its package, as in "(*Replica).freeSlot"
	File     string // below the module's root, or else below its package's import path
	Line     int
}

func (f Frame) String() string { return fmt.Sprintf("%s (%s:%d)", f.Function, f.File, f.Line) }

// module begins the names of this module's functions. A published copy has another module path.
var module = strings.TrimSuffix(reflect.TypeFor[Frame]().PkgPath(), "checker/tracepage/suspect")

// frame matches the package, function, file and line of a call in a stack trace.
var frame = regexp.MustCompile(`(?m)^((?:\S*/)?[^./\s]+)\.(\S+)\(.*\)\n\t(.*):(\d+)(?: .*)?$`)

// Frames returns the calls of a stack trace from the one that panicked to the one that the
// simulator made. Unlike the trace, they have no addresses or directories that differ between
// machines.
func Frames(stack string) (frames []Frame) {
	if i := strings.LastIndex(stack, "\npanic("); i >= 0 {
		stack = stack[i:]
	}
	for _, m := range frame.FindAllStringSubmatch(stack, -1) {
		dir, function := strings.TrimPrefix(m[1], module), strings.ReplaceAll(m[2], "[...]", "")
		if dir == "impl/sim" && len(frames) > 0 {
			break
		}
		// panicf is only the helper that formats the protocol's panics.
		if dir != "runtime" && function != "panicf" {
			line, _ := strconv.Atoi(m[4])
			frames = append(frames, Frame{function, path.Join(dir, path.Base(m[3])), line})
		}
	}
	return frames
}
