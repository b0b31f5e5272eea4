package replicas

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// This file gives a child process what its setup needs. A child is a second run of the user's test
// binary, usually in a temporary directory, and repeats the test's setup there. So it gets the
// user's own command-line flags, and a copy of the directory testdata.

// A child gets the arguments, environment and directory with which this process began. If the test
// has changed them since, the child makes the same changes itself.
var (
	firstArguments    = slices.Clone(os.Args[1:])
	firstEnvironment  = os.Environ()
	firstDirectory, _ = os.Getwd()
)

// Arguments returns this process's arguments as they were typed, without the flags of go test. The
// parsed flags would not do: the String of a flag.Func is empty, and a flag may be repeated.
func Arguments() (own []string) {
	for i := 0; i < len(firstArguments); i++ {
		arg := firstArguments[i]
		name, _, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		f, first := flag.Lookup(name), i
		isFlag := f != nil && strings.HasPrefix(arg, "-")
		if isFlag && !hasValue && i+1 < len(firstArguments) {
			if b, ok := f.Value.(interface{ IsBoolFlag() bool }); !ok || !b.IsBoolFlag() {
				i++ // The next argument is the flag's value.
			}
		}
		if !isFlag || !strings.HasPrefix(name, "test.") {
			own = append(own, firstArguments[first:i+1]...)
		}
	}
	return own
}

// A copyBudget limits what is copied for each child, so that a large testdata keeps a test fast.
type copyBudget struct {
	entries int
	bytes   int64
}

var testdataBudget = copyBudget{entries: 500, bytes: 8 << 20}

// copyTree copies a directory, if it exists, so that a child can also write to it. What exceeds the
// budget becomes a symbolic link if mayLink is set, and is otherwise omitted. The upper levels come
// first, because a fuzzer's corpus lies deeper than most fixtures.
func (b copyBudget) copyTree(from, to string, mayLink bool) (omitted []string) {
	for queue := []string{"."}; len(queue) > 0; queue = queue[1:] {
		source, target := filepath.Join(from, queue[0]), filepath.Join(to, queue[0])
		info, err := os.Stat(source) // A copied link could lead a child to its parent's files.
		if err != nil {
			continue // The parent cannot read it either.
		}
		copied := false
		if info.IsDir() {
			entries, err := os.ReadDir(source)
			if copied = err == nil && len(entries) <= b.entries && os.Mkdir(target, 0o700) == nil; copied {
				b.entries -= len(entries)
				for _, e := range entries {
					queue = append(queue, filepath.Join(queue[0], e.Name()))
				}
			}
		} else if info.Mode().IsRegular() && info.Size() <= b.bytes {
			b.bytes -= info.Size()
			data, err := os.ReadFile(source)
			copied = err == nil && os.WriteFile(target, data, info.Mode().Perm()) == nil
		}
		linked := !copied && mayLink && os.Symlink(source, target) == nil
		if !copied && !linked {
			omitted = append(omitted, source)
		}
	}
	return omitted
}
