package main

import "multipaxos/internal/testutil/testenv"

// These scripts find the tests that make check shortens or leaves out. They search the source, so
// that no list can miss a new test.

// Patterns for grep -E and awk.
const (
	longTest    = `testenv\.Need\(`
	sizeCall    = `testenv\.AtLeast|seeded\.Test`
	releaseCall = `testenv\.Release`
)

const skipRelease = "export " + testenv.LevelVariable + "=ci; "

var (
	// wholePackages lists the packages in which make check-deep runs every test: those that make
	// check leaves out, and those in which a helper asks for the size, because any test may use it.
	wholePackages = "go list " + frozen + " " + accessories +
		" $(" + packagesOf(atMatches(sizeCall, `if (!inTest) print FILENAME`)) + ")"

	// sizedPackages lists the other packages that ask for the size. In those, make check has already
	// run all tests at their only size, except the long ones and those that ask.
	sizedPackages = except(packagesWith(sizeCall), wholePackages)

	// longPackages lists the remaining packages that have long tests.
	longPackages = except(packagesWith(longTest), wholePackages+"; "+packagesWith(sizeCall))
)

func testFilesWith(pattern string) string {
	return `grep -rlE --include='*_test.go' --exclude-dir=testdata '` + pattern +
		`' ./checker ./fuzz ./impl ./internal ./spec`
}

// atMatches runs an action of awk at each matching line of the test files. The variable name is that
// of the last function, and inTest says whether the line is within a test.
func atMatches(pattern, action string) string {
	return `awk -F '[ (]' '/^func /{ name = $2 } /^(package |func |var |[}])/{ inTest = 0 } ` +
		`/^func Test[^(]*\(t \*testing\.T\)/{ inTest = 1 } ` +
		`/` + pattern + `/{ ` + action + ` }' $(` + testFilesWith(pattern) + `)`
}

// testsWith returns a pattern for -run that selects the tests with a matching line. It must stand
// in double quotes.
func testsWith(pattern string) string {
	return `^($(` + atMatches(pattern, `print name`) + ` | sort -u | paste -s -d '|' -))\$`
}

// packagesWith lists the packages that have a matching test file.
func packagesWith(pattern string) string { return packagesOf(testFilesWith(pattern)) }

// packagesOf lists the packages of the files that a script prints. go list drops nested modules.
func packagesOf(files string) string {
	return `go list -e -f '{{if not .Error}}{{.ImportPath}}{{end}}' $(` + files + ` | sed 's|/[^/]*$||' | sort -u)`
}

// except lists the lines that the first script prints, and the second does not.
func except(all, omitted string) string { return all + ` | grep -vxF "$(` + omitted + `)"` }
