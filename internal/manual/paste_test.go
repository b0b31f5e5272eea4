package manual

// Readers paste the manual's commands into their shell, which on macOS is zsh. At its prompt, #
// starts no comment, so the command gets the comment's words as arguments. A word with ? or [ is a
// pattern there, and the command fails because no file matches.

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var (
	codeBlock    = regexp.MustCompile("(?ms)^ *```(\\w*)\n(.*?)^ *```$")
	scenarioEnd  = regexp.MustCompile(`(?m)^ *----$`)
	hereDocument = regexp.MustCompile(`(?ms)<< ?'?EOF'?.*?^ *EOF$`)
	quotedText   = regexp.MustCompile(`'[^'\n]*'|"[^"\n]*"`)
	shellComment = regexp.MustCompile(`(^|\s)#`)

	// commentedCommand matches an indented command with a comment, in a help text or a Go comment.
	commentedCommand = regexp.MustCompile(`^(\s*//\t| +)(go|make|check|cluster) [a-z].*\s#\s`)
)

func TestCommandsCanBePastedIntoZsh(t *testing.T) {
	for _, path := range files(t, ".md", ".md.tmpl") {
		assert.Empty(t, linesThatZshMisreads(read(t, path)),
			"%s: move each comment to the text, and quote each word with ? or [", path)
	}
	for _, path := range files(t, ".go") {
		for line := range strings.Lines(read(t, path)) {
			if strings.Contains(line, "# ") {
				assert.NotRegexp(t, commentedCommand, line, "%s: move the comment to the text", path)
			}
		}
	}
}

func TestLineThatZshMisreadsIsDetected(t *testing.T) {
	for block, want := range map[string][]string{
		"```\nmake demo  # simulate\nmake check":            {"make demo  # simulate"},
		"```sh\n# As root.\nuseradd bank":                   {"# As root."},
		"  ```sh\n  make demo # simulate":                   {"  make demo # simulate"},
		"```sh\ncurl localhost/read?age=1s":                 {"curl localhost/read?age=1s"},
		"```sh\ncat > a <<'EOF'\n# text\nEOF\nrm a # again": {"rm a # again"},

		"```sh\ncurl 'localhost/read?age=1s' -d \"a # b\" c1#1": nil,
		"```text\n# output":                nil,
		"```\n# A scenario.\nsettle\n----": nil,
	} {
		assert.Equal(t, want, linesThatZshMisreads(block+"\n```\n"), block)
	}
}

// linesThatZshMisreads returns the lines in a page's shell blocks that cannot be pasted. A block
// without a language may hold commands or output, so it is searched only for comments.
func linesThatZshMisreads(page string) (lines []string) {
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		language, code := block[1], block[2]
		isShell := strings.HasSuffix(language, "sh") || language == "shell" || language == "console"
		mayBeShell := language == "" && !scenarioEnd.MatchString(code)
		if !isShell && !mayBeShell {
			continue
		}
		for line := range strings.SplitSeq(hereDocument.ReplaceAllString(code, ""), "\n") {
			unquoted := quotedText.ReplaceAllString(line, "''")
			hasPattern := isShell && strings.ContainsAny(unquoted, "?[")
			if hasPattern || shellComment.MatchString(unquoted) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}
