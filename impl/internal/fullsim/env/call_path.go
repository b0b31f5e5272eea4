package env

import (
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"multipaxos/impl/internal/fullsim/plan"
)

// A FileOperation is about to be made by a goroutine of a server. A subscriber may set Fail.
type FileOperation struct {
	*Server
	Fail bool
}

// A callStack identifies a call path cheaply. The server's stacks are less deep.
type callStack [48]uintptr

// CallPaths finds the call paths of file operations. It caches them, since few are distinct.
type CallPaths map[callStack]plan.Situation

// Current returns the call path of the running file operation.
func (known CallPaths) Current() plan.Situation {
	var stack callStack
	depth := runtime.Callers(2, stack[:])
	if _, ok := known[stack]; !ok {
		known[stack] = callPathOf(runtime.CallersFrames(stack[:depth]))
	}
	return known[stack]
}

// callPathOf lists the server's functions in a stack, and the simulator's method that the innermost
// has called. It has no line numbers, so that an interruption still strikes after a small fix.
func callPathOf(frames *runtime.Frames) plan.Situation {
	var functions []string
	var operation string
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		switch file := frame.File; {
		case strings.Contains(file, "/fullsim/"):
			if len(functions) == 0 {
				operation = nameOf(frame)
			}
		case strings.Contains(file, "/impl/internal/server/"):
			// These helpers, such as the scheduler, would only make a path longer.
		case strings.Contains(file, "/impl/"):
			functions = append(functions, nameOf(frame))
		}
	}

	slices.Reverse(functions)
	return plan.CallPathOf(append(slices.Compact(functions), operation))
}

var (
	closure    = regexp.MustCompile(`\.(func|gowrap|deferwrap)\d|-range\d`)
	decoration = regexp.MustCompile(`^.*/|[()*]|\[.*\]|-fm$`)
)

// nameOf returns a name such as "disk.Log.Sync". A closure is named after its file, because the
// compiler's name for it depends on what was inlined.
func nameOf(frame runtime.Frame) string {
	if closure.MatchString(frame.Function) {
		dir, file := path.Split(frame.File)
		return path.Join(path.Base(dir), file)
	}
	return decoration.ReplaceAllString(frame.Function, "")
}
