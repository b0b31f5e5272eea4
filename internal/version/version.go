// Package version identifies the running binary.
package version

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
)

// Release is the number of this release. A node states it when it connects, so that a later release
// can refuse a node that it does not understand. To end the support of a release, first make
// impl/transport refuse nodes with its number. Only then delete the code that those nodes need.
//
// After a release, prepare the next one, which must open its data and run beside its nodes:
//
//  1. If a stored format has changed, add a sample to
//     checker/command/internal/realcluster/testdata, and list it in the README there.
//  2. Add the Go names that the manual has gained to internal/manual/testdata/names.tsv.
//  3. Set BASE, in the Makefile and in checker/internal/cmd/suite/tools.go, to the commit from
//     which clusters must upgrade node by node. Raise Release.
//  4. Rewrite docs/changelog.md for that commit. Of its earlier steps, keep only those that a user
//     of an older build still needs.
//  5. Record the verdicts that the last two releases give to the test files of each history format,
//     so that a test can compare later builds with them.
//
// In the command for the last step, OLD and NEW are the absolute paths of their check programs:
//
//	go test ./checker/linear/histories -run Variants -args -releases OLD,NEW
const Release = 20

// Long returns what the programs print for --version: the build, and the number of the release.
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
