package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestChangeReachesTestsThatDependOnIt(t *testing.T) {
	const env = `import "m/internal/testutil/testenv"; `
	cases := []struct{ test, reaches, misses string }{
		{``, "OWN/testdata/a", "pages/a.md"},
		{``, "OWN/example/main.go", "lib/a.go"},

		{`import _ "m/program"`, "lib/a.go", "lib/a_test.go"},
		{`import _ "m/program"`, "lib/deleted.go", "lib/testdata/a"},
		{`import _ "m/program"`, "lib/data/a.cfg", "lib/README.md"},
		{`import _ "m/program"`, "lib/testdata/deleted.txt", "lib/sub/a.go"}, // embedded
		{`import _ "m/embedder"`, "other/testdata/a.go", "pages/a.md"},
		{`import _ "m/deleted"`, "deleted/a.go", ""},
		{`import _ "m/helper"`, "pages/helper.md", "pages/a.md"},

		{env + `var _ = testenv.Path("pages/a.md")`, "pages/a.md", "pages/b.md"},
		{env + `var _ = testenv.Path("pages")`, "pages/sub/a.md", "pages.md"},
		{env + `var _ = testenv.Path("pages/[^.]*.md")`, "pages/a.md", "pages/a.png"},
		{env + `var _ = testenv.Path("pages/a" + name + ".md")`, "pages/ab/c.md", "pages/b.md"},
		{env + `var _ = testenv.Path("program")`, "lib/a.go", "pages/a.md"},
		{`var _ = "go build m/program"`, "lib/a.go", "pages/a.md"},
		{`var _ = "go vet m/lib/..."`, "lib/sub/a.go", "pages/a.md"},
		{`var _ = "cat ../pages/a.md"`, "pages/a.md", "pages/b.md"},
		{env + `func TestA(t *T) { testenv.Need(t, testenv.CI); testenv.Root() }`, "OWN/a.go", "pages/a.md"},

		// These do not show what they read.
		{env + `var _ = testenv.Root()`, "pages/a.md", ""},
		{env + `var _ = testenv.Path(name + "/a.md")`, "pages/b.md", ""},
		{env + `var _ = testenv.Path(".")`, "pages/a.md", ""},
		{env + `var find = testenv.Path`, "pages/a.md", ""},
		{env + `func TestA(t *T) { testenv.Root(); testenv.Need(t, testenv.CI) }`, "pages/a.md", ""},
		{env + `func TestA(t *T) { testenv.Need(t, testenv.Commit); testenv.Root() }`, "pages/a.md", ""},
		{`import e "m/internal/testutil/testenv"; var _ = e.Root()`, "pages/a.md", ""},
		{`var _ = filepath.Join("..", "pages")`, "pages/a.md", ""},
		{`var _ = "../" + name`, "pages/a.md", ""},
		{`var _, _ = os.Getwd()`, "pages/a.md", ""},
		{`var _, file, _, _ = runtime.Caller(0)`, "pages/a.md", ""},
		{`func unfinished() {`, "pages/a.md", ""},
	}
	files := map[string]string{
		"internal/testutil/testenv/a.go": "",
		"helper/a.go":                    env + `var _ = testenv.Path("pages/helper.md")`,
		"program/a.go":                   `import _ "m/lib"`,
		"lib/a.go":                       "import _ \"embed\"\n//go:embed testdata/*.txt\nvar text string",
		"lib/testdata/a.txt":             "",
		"embedder/a.go":                  `import _ "m/other/testdata"`,
		"other/testdata/a.go":            "",
		"lib/sub/a.go":                   "",
		"builder/a_test.go":              "",
		"builder/testdata/main.go":       `import _ "m/program"`,
	}
	for i, c := range cases {
		files[fmt.Sprint("case", i, "/a_test.go")] = c.test
	}
	inModule(t, files)
	m, err := loadModule()
	require.NoError(t, err)

	for i, c := range cases {
		dir := fmt.Sprint("case", i)
		file := strings.Replace(c.reaches, "OWN", dir, 1)
		assert.True(t, m.reaches([]string{file}, dir), "%s must reach: %s", file, c.test)
		assert.False(t, m.reaches(strings.Fields(c.misses), dir), "%s must not reach: %s", c.misses, c.test)
	}
	assert.True(t, m.reaches([]string{"lib/a.go"}, "builder"))
	assert.False(t, m.reaches([]string{"helper/a.go"}, "builder"))
}
