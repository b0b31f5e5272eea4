package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	excerpt     = regexp.MustCompile("(?ms)^<!-- from (\\S+) -->\n```go\n(.*?)^```")
	indentation = regexp.MustCompile(`(?m)^\t+`)
)

// A block of code below the comment <!-- from FILE --> quotes that file, which a test runs.
func TestExcerptsMatchSource(t *testing.T) {
	unindent := func(code string) string { return indentation.ReplaceAllString(code, "") }
	total := 0
	for _, path := range files(t, ".md") {
		page := read(t, path)
		excerpts := excerpt.FindAllStringSubmatch(page, -1)
		assert.Len(t, excerpts, strings.Count(page, "\n<!-- from "), "%s: a comment has no block of Go below it", path)
		for _, m := range excerpts {
			file, code := m[1], m[2]
			isQuoted := strings.Contains(unindent(read(t, filepath.Join(root, file))), unindent(code))
			assert.True(t, isQuoted, "%s: %s does not have this code:\n%s", path, file, code)
		}
		total += len(excerpts)
	}
	require.NotZero(t, total)
}
