package stall

import (
	"bytes"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// module begins the names of this module's functions. A published copy has another module path.
var module = strings.TrimSuffix(reflect.TypeFor[Watch]().PkgPath(), "internal/system/stall")

// watchedBy occurs in the stack of watched work, before the ID of the goroutine that waits for it.
var watchedBy = "created by " + module + "internal/system/stall.Watch.Do in goroutine "

// deadlock matches the stack of a goroutine that waits for a lock, or forever. Other waits may be
// for I/O.
var deadlock = regexp.MustCompile(`^goroutine \d+ \[(sync\.(?:RW)?Mutex\.R?Lock|select \(no cases\)|chan \w+ \(nil chan\))`)

// self returns the ID of the calling goroutine, as stack traces print it.
func self() string {
	text := make([]byte, 64)
	return string(bytes.Fields(text[:runtime.Stack(text, false)])[1]) // goroutine 17 [running]:
}

// stackOf returns the stack of the work that a goroutine waits for.
func stackOf(waiting string) string {
	for stack := range strings.SplitSeq(allStacks(), "\n\n") {
		if strings.Contains(stack+"\n", watchedBy+waiting+"\n") {
			return stack
		}
	}
	return ""
}

// allStacks returns the stacks of all goroutines. The buffer starts small, because the CPU time of
// the whole process counts toward the step that is being watched.
func allStacks() string {
	for size := 64 << 10; ; size *= 4 {
		text := make([]byte, size)
		if n := runtime.Stack(text, true); n < size {
			return string(text[:n])
		}
	}
}

// Unreadable stands in for the functions of a stack trace in a format that a later Go may introduce.
var Unreadable = "an unknown function: cannot read the stack trace of " + runtime.Version()

// locate is like frames, but says so if it cannot read the stack.
func locate(stack string) []string {
	if !call.MatchString(stack) {
		return []string{Unreadable}
	}
	return frames(stack)
}

// running matches the stack of a goroutine that waits for nothing but a processor.
var running = regexp.MustCompile(`^goroutine \d+ .*\[runn(ing|able)`)

// LastFrames returns the functions of this module in which a process was when it crashed, innermost
// first. dump has the stacks of all its goroutines. Watched work comes before any other.
func LastFrames(dump string) (list []string) {
	for stack := range strings.SplitSeq(dump, "\n\n") {
		if strings.Contains(stack, watchedBy) {
			return frames(stack)
		}
		if list == nil && running.MatchString(stack) {
			list = frames(stack)
		}
	}
	return list
}

// call matches a function of a stack, and its file and line.
var call = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(.*:\d+)(?: .*)?$`)

// frames returns the functions of this module in a stack, without the one that began the work. A
// recursive call is listed once.
func frames(stack string) (list []string) {
	for _, m := range call.FindAllStringSubmatch(stack, -1) {
		function, ok := strings.CutPrefix(m[1], module)
		if !ok || strings.HasPrefix(function, "internal/system/stall.Watch.Do") {
			continue
		}
		folder, name := path.Split(function)
		pkg, _, _ := strings.Cut(name, ".")
		frame := fmt.Sprintf("%s (%s)", name, path.Join(folder, pkg, path.Base(m[2])))
		if !slices.Contains(list, frame) {
			list = append(list, frame)
		}
	}
	return list
}
