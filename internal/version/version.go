// Package version identifies the running binary.
package version

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
)

// Release is the number of this release in docs/reference/releases.md.
//
// The next release must stay compatible with the last, so after a release:
//
//   - Run "go run ./checker/api COMMIT", which adds its API to checker/api/released_test.go. That
//     takes a minute or more.
//   - Add a program, a configuration and a sample of each new format to checker/real/testdata, as
//     the README there describes. Add its TLC configurations to checker/tlc/testdata, and its new
//     make invocations to internal/cmd/suite/released_test.go.
//   - Set BASE in the Makefile and in internal/cmd/suite/tools.go, raise this number, and extend
//     docs/operate/upgrading.md, whose section for the release before moves to the page above.
//
// Finally, record what the last two releases make of each history format. OLD and NEW are the
// absolute paths of their check programs:
//
//	go test ./checker/linear/histories -run Variants -args -releases OLD,NEW
const Release = 16

// Long returns what the programs print for --version, such as "0123456 (release 5)".
func Long() string { return fmt.Sprintf("%s (release %d)", String(), Release) }

// override takes precedence over the build information. Builds outside a Git checkout can set it:
//
//	go build -ldflags "-X multipaxos/internal/version.override=v1.2.3"
var override string

// String returns the main module's release tag or, without one, the abbreviated commit that the
// binary was built from. The suffix "+dirty" marks uncommitted changes. If the build recorded
// neither, the result is "devel".
var String = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = new(debug.BuildInfo)
	}
	return cmp.Or(override, fromBuildInfo(info))
})

func fromBuildInfo(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	commit, module := settings["vcs.revision"], info.Main.Version
	if module != "" && module != "(devel)" && (commit == "" || !isPseudoVersion(module, commit)) {
		return module
	}
	if commit == "" {
		return "devel"
	}
	commit = commit[:min(len(commit), 7)]
	if settings["vcs.modified"] == "true" {
		commit += "+dirty"
	}
	return commit
}

// isPseudoVersion reports whether Go derived the module version from an untagged commit.
func isPseudoVersion(module, commit string) bool {
	return strings.Contains(module, "-"+commit[:min(len(commit), 12)])
}
