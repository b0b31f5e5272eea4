package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
)

// fileErrors checks that a member does not swallow the error of a file operation. It must stop,
// fail to start or to close, or log a warning. An ignored error seldom does harm in the same run,
// because that takes a second fault.
type fileErrors struct {
	checker
	unreported perServer[failedOperation]
}

type failedOperation struct {
	path string // or "" once it has been reported
	at   time.Duration
}

func newFileErrors(c checker) {
	o := &fileErrors{checker: c}
	paths := env.CallPaths{}
	c.world.On.FileFailed.Do(func(s *env.Server) {
		if op := o.unreported.of(s); op.path == "" {
			*op = failedOperation{string(paths.Current()), c.world.Now}
		}
	})
	c.world.On.Warned.Do(func(w env.Warning) { o.unreported.of(w.Server).path = "" })
	c.world.On.Closed.Do(func(closing env.Closing) {
		if closing.Before == nil && closing.First == nil {
			o.check(closing.Server)
		}
	})
}

// check is called when a member has been closed without an error.
func (o *fileErrors) check(s *env.Server) {
	if op := o.unreported.of(s); op.path != "" {
		o.violate(propertyWarnings, "%v has not reported the error that it got after %v in %s", s.Node, op.at, op.path)
	}
}
