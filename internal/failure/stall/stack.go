package stall

import (
	"bytes"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"strings"
)

// module begins the names of this module's functions. A published copy has another module path.
var module = strings.TrimSuffix(reflect.TypeFor[Watch]().PkgPath(), "internal/failure/stall")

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
		if strings.Contains(stack+"\n", "created by "+module+"internal/failure/stall.Watch.Do in goroutine "+waiting+"\n") {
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

// frames returns the functions of this module in a stack, without the one that began the work.
func frames(stack string) (list []string) {
	lines := strings.Split(stack, "\n")
	for i := 1; i+1 < len(lines); i += 2 {
		function, at := lines[i], strings.TrimSpace(lines[i+1])
		if !strings.HasPrefix(function, module) || strings.HasPrefix(function, module+"internal/failure/stall.Watch.Do") {
			continue
		}
		function = function[:strings.LastIndex(function, "(")]
		folder, name := path.Split(strings.TrimPrefix(function, module))
		pkg, _, _ := strings.Cut(name, ".")
		at, _, _ = strings.Cut(at, " ")
		list = append(list, fmt.Sprintf("%s (%s)", name, path.Join(folder, pkg, path.Base(at))))
	}
	return list
}
