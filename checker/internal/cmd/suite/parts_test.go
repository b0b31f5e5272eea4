package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	runFlag      = regexp.MustCompile(` -run '?([^' ]+)`)
	testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(`)
)

// The go command passes if -run matches no test. A part would thus stop checking, without a word,
// when a test is renamed or moves to another package.
func TestPartsSelectTestsThatExist(t *testing.T) {
	checked := 0
	for _, p := range parts {
		for command := range strings.SplitSeq(p.script, ";") {
			flag := runFlag.FindStringSubmatch(command)
			if flag == nil {
				continue
			}
			checked++
			pattern := regexp.MustCompile(flag[1])

			var all []string
			for word := range strings.FieldsSeq(command) {
				if strings.HasPrefix(word, "./") {
					names := testsIn(t, word)
					assert.True(t, slices.ContainsFunc(names, pattern.MatchString),
						"part %s runs no test of %s", p.name, word)
					all = append(all, names...)
				}
			}
			for _, word := range regexp.MustCompile(`\w+`).FindAllString(flag[1], -1) {
				assert.True(t, slices.ContainsFunc(all, regexp.MustCompile(word).MatchString),
					"part %s selects %s, but its packages have no such test", p.name, word)
			}
		}
	}
	require.NotZero(t, checked)
}

// testsIn returns the names of the tests in a directory of the checkout.
func testsIn(t *testing.T, dir string) (names []string) {
	files, err := filepath.Glob(testenv.Path(dir + "/[^.]*_test.go"))
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, match := range testFunction.FindAllStringSubmatch(string(text), -1) {
			names = append(names, match[1])
		}
	}
	return names
}
