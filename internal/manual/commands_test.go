package manual

import (
	"bytes"
	"os/exec"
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
	testFunc = regexp.MustCompile(`(?m)^func ((?:Test|Benchmark|Fuzz|Example)\w*)\(`)
	selector = regexp.MustCompile(`[ \x60]-(run|bench|fuzz) (?:'([^'\n]+)'|(\w+))`)
	// goTestCommand matches a command in Go source that names its package, up to any placeholder.
	goTestCommand = regexp.MustCompile(`go test \./\S+ [^"%\n]*`)
)

// go test passes if a pattern selects nothing, so a renamed test would silently drop out of a part
// of make check, or of a command in the manual, in a comment or in a report.
func TestPatternsSelectTests(t *testing.T) {
	var names []string
	for _, path := range append(files(t, "_test.go"), files(t, ".md")...) { // a guide may define tests
		for _, m := range testFunc.FindAllStringSubmatch(read(t, path), -1) {
			names = append(names, m[1])
		}
	}
	list := exec.Command("go", "run", "./checker/internal/cmd/suite", "-list")
	list.Dir = root
	parts, err := list.Output()
	require.NoError(t, err)
	require.True(t, bytes.Contains(parts, []byte(" -run ")), "no patterns in:\n%s", parts)

	texts := map[string]string{
		"make parts": string(parts),
		"Makefile":   strings.ReplaceAll(read(t, filepath.Join(root, "Makefile")), "$$", "$"),
	}
	for _, path := range files(t, ".md") {
		texts[path] = strings.ReplaceAll(read(t, path), `\|`, "|")
	}
	for _, path := range files(t, ".go") {
		texts[path] = strings.Join(goTestCommand.FindAllString(read(t, path), -1), "\n")
	}
	for place, text := range texts {
		for _, m := range selector.FindAllStringSubmatch(text, -1) {
			pattern, _, _ := strings.Cut(m[2]+m[3], "/")
			if pattern == "^$" || strings.HasPrefix(pattern, "$(") {
				continue
			}
			for _, alternative := range alternatives(pattern) {
				selects := regexp.MustCompile(alternative).MatchString
				matches := func(name string) bool {
					return strings.HasPrefix(name, "Benchmark") == (m[1] == "bench") && selects(name)
				}
				assert.True(t, slices.ContainsFunc(names, matches), "%s: %s selects no test", place, alternative)
			}
		}
	}
}

var (
	invocation = regexp.MustCompile("(?m)(?:^|`|&& )(?:\\.bin/)?" +
		"(check|cluster|make) ((?:dev )?[a-z][a-z-]*)([^`#&;|\n]*)")
	longFlag = regexp.MustCompile(` (--[a-z-]+)`)
)

// The guides run their blocks of commands. Any other command in the manual must at least exist,
// with its flags.
func TestLongCommandsAndFlagsExist(t *testing.T) {
	testenv.Need(t, testenv.CI)
	build(t)
	makefile := read(t, filepath.Join(root, "Makefile"))
	messages := []string{"cluster name", "check the"} // These begin errors that the manual quotes.

	helps := map[string]string{}
	for _, path := range files(t, ".md") {
		if strings.HasSuffix(path, "/changelog.md") {
			continue // It tells users what to write instead of deleted commands.
		}
		text := read(t, path)
		spans := codeSpan.FindAllString(fence.ReplaceAllString(text, ""), -1)
		code := slices.Concat(fence.FindAllString(text, -1), spans)
		for _, m := range invocation.FindAllStringSubmatch(strings.Join(code, "\n"), -1) {
			program, name, command := m[1], m[2], m[1]+" "+m[2]
			if program == "make" {
				rule := regexp.MustCompile(`(?m)^([a-z-]+ )*` + name + `[ :]`)
				assert.True(t, rule.MatchString(makefile), "%s: the Makefile has no target %s", path, name)
				continue
			}
			if slices.Contains(messages, command) {
				continue
			}
			if helps[command] == "" {
				helps[command] = help(t, program, strings.Fields(name)...)
			}
			for _, flag := range longFlag.FindAllStringSubmatch(m[3], -1) {
				exists := strings.Contains(helps[command], flag[1][1:]) // check nodes lists flags with one dash.
				assert.True(t, exists, "%s: %s has no %s", path, command, flag[1])
			}
		}
	}
	assert.Greater(t, len(helps), 20)
}

// alternatives expands a pattern such as a|b(c|d) to a, bc and bd. Groups must not be nested.
func alternatives(pattern string) (all []string) {
	groups := regexp.MustCompile(`\([^)]*\)`)
	for _, branch := range regexp.MustCompile(`(\([^)]*\)|[^|])+`).FindAllString(pattern, -1) {
		group := groups.FindString(branch)
		if group == "" {
			all = append(all, branch)
			continue
		}
		for choice := range strings.SplitSeq(group[1:len(group)-1], "|") {
			all = append(all, alternatives(strings.Replace(branch, group, choice, 1))...)
		}
	}
	return all
}
