package main

import "multipaxos/internal/testutil/testenv"

// These scripts find the tests that make check shortens or leaves out. They search the source, so
// that no list can miss a new test.

// Patterns for grep -E.
const (
	longTest    = `^func Test(Mutants|Long|Contracts\()`
	sizedTest   = `test(ing|env)\.Short|seeded\.Test\{`
	releaseCall = `testenv\.(BeforeRelease|Releasing)\(`
)

const skipRelease = "export " + testenv.SkipReleaseVariable + "=1; "

var (
	// fullSizePackages lists the packages in which make check-deep runs every test. In the others,
	// make check has already run all but the long tests.
	fullSizePackages = "go list " + frozen + " " + accessories + " $(" + packagesWith(sizedTest) + ")"

	// releaseTests prints the names of the tests that make check-deep skips or shortens, as A|B.
	releaseTests = `awk -F '[ (]' '/^func /{ name = $2 } /` + releaseCall + `/{ print name }' ` +
		`$(` + testFilesWith(releaseCall) + `) | sort -u | paste -s -d '|' -`
)

func testFilesWith(pattern string) string {
	return `grep -rlE --include='*_test.go' --exclude-dir=testdata '` + pattern +
		`' ./checker ./fuzz ./impl ./internal ./spec`
}

// packagesWith lists the packages that have a matching test file. go list drops nested modules.
func packagesWith(pattern string) string {
	return `go list -e -f '{{if not .Error}}{{.ImportPath}}{{end}}' ` +
		`$(` + testFilesWith(pattern) + ` | sed 's|/[^/]*$||' | sort -u)`
}
