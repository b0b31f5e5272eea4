// Package rescue turns panics into errors: those of code under test, with a short stack trace, and
// those of [Fail], with which a parser aborts.
//
// Functions of this module return errors. Only a recursive parser aborts with Fail, and its
// exported function turns the panic into an error, so that no such panic leaves a package.
package rescue

import (
	"fmt"
	"path"
	"runtime"
	"strings"
)

// Do calls a function and returns its panic, if any, as an error with a stack trace. The trace
// omits the callers of Do, and functions whose names contain one of the hidden strings.
func Do(call func() error, hidden ...string) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v%s", p, stackTrace(hidden))
		}
	}()
	return call()
}

// stackTrace lists the functions between the panic and Do, innermost first.
func stackTrace(hidden []string) (text string) {
	// Skip the three frames of Callers, stackTrace and Do's deferred function. Show five at most.
	list := make([]uintptr, 64)
	frames := runtime.CallersFrames(list[:runtime.Callers(3, list)])
	for shown := 0; shown < 5; {
		f, more := frames.Next()
		if strings.HasSuffix(f.Function, "/rescue.Do") {
			break
		}
		isHidden := strings.HasPrefix(f.Function, "runtime.")
		for _, h := range hidden {
			isHidden = isHidden || strings.Contains(f.Function, h)
		}
		if f.Function != "" && !isHidden {
			text += fmt.Sprintf("\n  in %s (%s:%d)", path.Base(f.Function),
				path.Join(path.Base(path.Dir(f.File)), path.Base(f.File)), f.Line)
			shown++
		}
		if !more {
			break
		}
	}
	return text
}
