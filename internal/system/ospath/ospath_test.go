package ospath

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// deploy creates app/releases/1 and the link app/current to it, and returns their root.
func deploy(t *testing.T) (root string) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.MkdirAll(root+"/app/releases/1", 0o755))
	require.NoError(t, os.Symlink("releases/1", root+"/app/current"))
	return root
}

func TestPathsNameTheSameFileAsForTheKernel(t *testing.T) {
	root := deploy(t)
	require.NoError(t, os.Symlink(root+"/app", root+"/app/releases/1/app"))
	require.NoError(t, os.Symlink("../current", root+"/app/releases/current"))
	t.Chdir(root + "/app/current")

	random, names := rand.New(rand.NewPCG(1, 2)), []string{"..", "..", ".", "app", "current", "releases", "1"}
	misread := 0
	for range 3000 {
		elements := []string{[]string{".", root + "/app/"}[random.IntN(2)]}
		for range random.IntN(6) {
			elements = append(elements, names[random.IntN(len(names))])
		}
		path := strings.Join(elements, "/")
		if _, err := os.Stat(path); err != nil {
			continue
		}
		absolute, err := Abs(path)
		require.NoError(t, err)
		require.True(t, filepath.IsAbs(absolute), absolute)
		for _, got := range []string{Join(elements...), Dir(path + "/file"), absolute} {
			require.True(t, isSameFile(path, got), "%s became %s", path, got)
			require.Equal(t, filepath.Clean(got), got)
		}
		if textual, _ := filepath.Abs(path); !isSameFile(path, textual) {
			misread++
		}
	}
	assert.Greater(t, misread, 100, "few paths tell this package from filepath")
}

func TestJoinFollowsOnlyTheLinksThatItMust(t *testing.T) {
	t.Chdir(deploy(t))
	require.NoError(t, os.Symlink("nowhere", "broken"))
	for path, want := range map[string]string{
		"":                     "",
		"app/current/keys":     "app/current/keys",
		"app/current/new/../a": "app/current/a",
		"app/current/../new/a": "app/releases/new/a",
		"broken/../a":          "broken/../a",
	} {
		assert.Equal(t, want, Join("", path))
	}
}

func TestDataDirFindsTheDataOfEarlierReleases(t *testing.T) {
	const path = "../../current/../data"
	const kernel, release5, release6 = "/app/releases/data", "/app/data", "/data"
	for _, c := range []struct{ used, want string }{
		{"", kernel}, {kernel, kernel}, {release5, release5}, {release6, release6},
		{kernel + " " + release5, ""}, {release5 + " " + release6, ""},
	} {
		root := deploy(t)
		t.Chdir(root + "/app/current")
		require.NoError(t, os.Mkdir(root+kernel, 0o755))
		for dir := range strings.FieldsSeq(c.used) {
			require.NoError(t, os.MkdirAll(root+dir+"/log", 0o755))
		}

		got, err := DataDir(path)
		if c.want == "" {
			assert.ErrorContains(t, err, "is ambiguous")
			continue
		}
		require.NoError(t, err)
		assert.Equal(t, root+c.want, got)
	}

	root := deploy(t)
	t.Chdir(root + "/app/current")
	require.NoError(t, os.MkdirAll("data/log", 0o755))
	got, err := DataDir("data")
	require.NoError(t, err, "two names of one directory are not ambiguous")
	assert.Equal(t, root+"/app/releases/1/data", got)
}

// A server takes its paths from users, so none of its packages may remove ".." from their text.
func TestServerDoesNotCleanPathsAsText(t *testing.T) {
	textual := regexp.MustCompile(`filepath\.(Abs|Clean|Dir|Join)\(.*`)
	for _, dir := range []string{
		"impl/cmd/*", "impl/command", "impl/disk", "impl/httpapi", "impl/journal", "impl/member", "impl/transport",
		"impl/internal/member/*", "impl/internal/server/*",
	} {
		files, _ := filepath.Glob("../../../" + dir + "/[^.]*.go")
		require.NotEmpty(t, files, dir)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			if !strings.HasSuffix(file, "_test.go") {
				assert.Empty(t, textual.FindAllString(string(source), -1), "%s must use package ospath", file)
			}
		}
	}
}
