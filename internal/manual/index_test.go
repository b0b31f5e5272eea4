package manual

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestIndexListsEveryPage(t *testing.T) {
	manual := filepath.Join(root, "docs")
	index := filepath.Join(manual, "README.md")
	listed := map[string]bool{index: true}
	for _, m := range link.FindAllStringSubmatch(read(t, index), -1) {
		listed[filepath.Join(manual, m[1])] = true
	}

	pages := 0
	for _, path := range files(t, ".md") {
		name, err := filepath.Rel(manual, path)
		require.NoError(t, err)
		if filepath.IsLocal(name) {
			pages++
			assert.True(t, listed[path], "add %s to docs/README.md", name)
		}
	}
	assert.Greater(t, pages, 1)
}
