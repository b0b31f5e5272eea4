package manual

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReplaceSection(t *testing.T) {
	document := "x\n<!-- a -->\nold\n<!-- end of a -->\ny\n"
	changed, err := replaceSection(document, "a", "new\n")
	require.NoError(t, err)
	require.Equal(t, "x\n<!-- a -->\nnew\n<!-- end of a -->\ny\n", changed)
	for _, bad := range []string{"", "<!-- a -->\n", "<!-- end of a -->\n<!-- a -->\n"} {
		_, err := replaceSection(bad, "a", "new\n")
		require.ErrorContains(t, err, "missing section between <!-- a --> and <!-- end of a -->")
	}
}

func TestCheckDetectsStaleSection(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	require.NoError(t, os.WriteFile(path, []byte("x\n<!-- a -->\n1\n2\n<!-- end of a -->\n"), 0o644))
	assert.NoError(t, Check(path, "a", "1\n2\n", false))
	assert.ErrorContains(t, Check(path, "a", "1\n3\n", false), `page.md:4: section "a" is stale: run make docs`)
	assert.ErrorContains(t, Check(path, "b", "", true), "page.md: missing section")
	assert.NoError(t, Check(path, "a", "1\n3\n", true))
	assert.NoError(t, Check(path, "a", "1\n3\n", false))
}
