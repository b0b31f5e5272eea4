package refine

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEachInvariantIsARuleOrAboutHarm(t *testing.T) {
	files, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	declared := append(Rules(), "Agreement", "ExecutedPrefixesAgree", "ExactlyOnce")
	check, found := regexp.MustCompile(`violates\("([A-Z]\w+)"`), 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.Empty(t, regexp.MustCompile(`fails\("[A-Z]\w+"`).FindAllString(string(text), -1),
			"%s: report an invariant with violates, which sets IsInvariant", file)
		for _, m := range check.FindAllStringSubmatch(string(text), -1) {
			assert.Contains(t, declared, m[1], file)
			found++
		}
	}
	assert.Greater(t, found, 20)
}
