package shell

import (
	"os"
	"regexp"
	"runtime/debug"
	"strings"
)

// GoTest returns the command that runs a test of this binary again, from anywhere in its module.
func GoTest(name string) string {
	levels := strings.Split(name, "/")
	for i, level := range levels {
		levels[i] = "^" + regexp.QuoteMeta(level) + "$"
	}
	return "go test -run " + Quote(strings.Join(levels, "/")) + " " + Quote(testedPackage())
}

func testedPackage() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		if path, ok := strings.CutSuffix(info.Path, ".test"); ok && path != "command-line-arguments" {
			return path
		}
	}
	if dir, err := os.Getwd(); err == nil {
		return dir
	}
	return "."
}
