package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var root = testenv.Root()

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	fence   = regexp.MustCompile("(?ms)^```.*?^```$")

	page = regexp.MustCompile(`\bdocs/[\w/-]+\.md\b(#[\w-]+)?`)
)

// Every link in a Markdown file must exist.
func TestLinksExist(t *testing.T) {
	links := 0
	for _, path := range files(t, ".md") {
		text := read(t, path)
		for _, m := range link.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
			if !strings.Contains(m[1], "://") {
				links++
				assert.Empty(t, checkLink(t, path, m[1]), "%s: %s", path, m[1])
			}
		}
	}
	assert.Greater(t, links, 50)
}

// Every page and section of docs/ that a comment, message or script mentions must exist.
func TestMentionedPagesExist(t *testing.T) {
	named := 0
	for _, path := range files(t, ".go", ".tla", ".cfg", ".diff", ".txt", ".yaml", ".sh", ".html", ".js",
		".mk", "Makefile") {
		if strings.HasSuffix(path, "internal/manual/links_test.go") {
			continue
		}
		for _, name := range page.FindAllString(wordsWith(read(t, path), "docs/"), -1) {
			named++
			assert.Empty(t, checkLink(t, root+"/README.md", name), "%s names %s", path, name)
		}
	}
	assert.Positive(t, named)
}

func TestBrokenLinkIsDetected(t *testing.T) {
	assert.Empty(t, checkLink(t, root+"/README.md", "docs/learn/protocol.md#the-protocol"))
	assert.NotEmpty(t, checkLink(t, root+"/README.md", "docs/learn/protocol.md#nothing"))
	assert.NotEmpty(t, checkLink(t, root+"/README.md", "protocol.md"))
}

// checkLink describes what is wrong with a link in page, or returns "".
func checkLink(t *testing.T, page, link string) string {
	file, anchor, _ := strings.Cut(link, "#")
	target := page
	if file != "" {
		target = filepath.Join(filepath.Dir(page), file)
	}
	if _, err := os.Stat(target); err != nil {
		return err.Error()
	}
	if anchor == "" || !strings.HasSuffix(target, ".md") {
		return ""
	}
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(read(t, target), ""), -1) {
		if slug(m[1]) == anchor {
			return ""
		}
	}
	return "no such heading"
}

// slug is the anchor that GitHub gives a heading.
func slug(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, heading)
}

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

// files lists the repository's files that have one of the suffixes.
func files(t *testing.T, ends ...string) (paths []string) {
	err := testenv.WalkProject(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		for _, end := range ends {
			if strings.HasSuffix(path, end) {
				paths = append(paths, filepath.Join(root, path))
			}
		}
		return nil
	})
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	return paths
}
