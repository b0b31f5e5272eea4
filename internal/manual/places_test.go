package manual

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	// mention matches a path, a pattern or an import path that begins with a top-level directory,
	// or with ../ and the name of one.
	mention = regexp.MustCompile(`(?:^|[^\w./-])(?:\./|((?:\.\./)+)|multipaxos/)?` +
		`((?:impl|internal|checker|fuzz|spec|docs|histories)/[\w./*-]*)`)
	// qualified splits a mention such as impl/member.Options.Dir into its package and its name.
	qualified = regexp.MustCompile(`^([\w/]+)\.([A-Z]\w*(?:\.[A-Z]\w*)?)$`)
	// goDoc matches the package and the name that a go doc command shows.
	goDoc = regexp.MustCompile(`\bgo\s+doc\s+(?:-\w+\s+)*(?:\./|multipaxos/)([\w/]+)(?:[. ]([A-Z]\w*(?:\.\w+)?))?`)
	// Paths with these words are templates.
	placeholder = regexp.MustCompile(`\b(NAME|ID)\b`)
)

// absentPlaces are rightly mentioned, although the repository does not have them.
var absentPlaces = []string{
	// The guide to extending the checks creates these.
	"fuzz/testdata/regressions/lost-votes.txtar", "spec/models/MCCancelTwo.cfg",

	"impl/paxos/testdata/promise.txt", // the contributors' guide creates it
	"spec/*_TTrace_*", "spec/states",  // TLC writes these
	"histories/pages/playground.html", // the gallery's pages print the command that writes it
	"fuzz/multipaxos/fuzz",            // in Go's cache
	"internal/version.override",       // a variable, for the linker
}

// Every path of this repository in a page, comment, message or script must exist, and so must what
// a go doc command is to show.
func TestMentionedPlacesExist(t *testing.T) {
	for _, path := range files(t, ".go", ".md", ".tmpl", ".tla", ".cfg", ".proof", ".diff", ".txt", ".yaml", ".yml",
		".toml", ".sh", ".py", ".js", ".html", ".mk", ".awk", "Makefile", "Dockerfile") {
		assert.Empty(t, missingPlaces(t, filepath.Dir(path), proseOf(t, path)), "%s names what does not exist", path)
	}
}

func TestMissingPlaceIsDetected(t *testing.T) {
	for text, want := range map[string][]string{
		"impl/paxos/*.go, ./impl/kv/... and docs/.": nil,
		"internal/sequential/bank.go":               nil, // from checker
		"../impl/kv":                                nil,
		"impl/none impl/neither":                    {"impl/none", "impl/neither"},
		"(../impl/paxos/none.go)":                   {"impl/paxos/none.go"},
		"impl/kv.Start":                             {"impl/kv.Start"},

		"go doc -all multipaxos/impl/member.Member.Invoke": nil,
		"go doc ./impl/member Store":                       nil,
		"go doc ./impl/member Acceptor":                    {"go doc ./impl/member Acceptor"},
		"go doc ./impl/paxos Scout.HandlePrepare":          {"go doc ./impl/paxos Scout.HandlePrepare"},
		"go doc ./impl/internal/member":                    {"go doc ./impl/internal/member"},
		"go doc ./paxos":                                   {"go doc ./paxos"},
	} {
		assert.Equal(t, want, missingPlaces(t, root+"/checker", text), text)
	}
}

// proseOf returns the text of a file or, for Go, its comments and strings. The strings of tests are
// left out, because many are made-up paths.
func proseOf(t *testing.T, path string) string {
	if !strings.HasSuffix(path, ".go") {
		return read(t, path)
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
	require.NoError(t, err)

	var b strings.Builder
	for _, comment := range file.Comments {
		fmt.Fprintln(&b, comment.Text())
	}
	if strings.HasSuffix(path, "_test.go") {
		return b.String()
	}
	for node := range ast.Preorder(file) {
		if literal, ok := node.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			text, err := strconv.Unquote(literal.Value)
			require.NoError(t, err)
			fmt.Fprintln(&b, text)
		}
	}
	return b.String()
}

// wordsWith returns the words of a text that contain part. Package regexp is slow to skip the others.
func wordsWith(text, part string) string {
	lacks := func(word string) bool { return !strings.Contains(word, part) }
	return strings.Join(slices.DeleteFunc(strings.Fields(text), lacks), " ")
}

// missingPlaces returns the mentions that name nothing, in the text of a file in dir.
func missingPlaces(t *testing.T, dir, text string) (missing []string) {
	for _, m := range goDoc.FindAllStringSubmatch(text, -1) {
		if !packageDeclares(t, m[1], m[2]) {
			missing = append(missing, m[0])
		}
	}
	for _, m := range mention.FindAllStringSubmatch(wordsWith(text, "/"), -1) {
		up, place := m[1], strings.TrimRight(m[2], "./")
		isExempt := isGenerated(place) || placeholder.MatchString(place) || slices.Contains(absentPlaces, place)
		if isExempt || hasFiles(filepath.Join(root, place)) || hasFiles(filepath.Join(dir, up, place)) {
			continue
		}
		if q := qualified.FindStringSubmatch(place); q == nil || !packageDeclares(t, q[1], q[2]) {
			missing = append(missing, place)
		}
	}
	return missing
}

// hasFiles reports whether a pattern matches a file, or a directory with a file somewhere below it.
// Moving a package may leave an empty directory, which other clones do not have.
func hasFiles(pattern string) bool {
	paths, _ := filepath.Glob(pattern)
	return slices.ContainsFunc(paths, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && (!info.IsDir() || hasFiles(filepath.Join(path, "*")))
	})
}

// packageDeclares reports whether dir has a package that declares the name, which may be empty.
func packageDeclares(t *testing.T, dir, name string) bool {
	sources, _ := filepath.Glob(filepath.Join(root, dir, "[^.]*.go"))
	x := &nameIndex{map[string]bool{}, map[string][]string{}, map[string][]string{}}
	pkg := ""
	for _, path := range sources {
		if !strings.HasSuffix(path, "_test.go") {
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			x.addFile(file)
			pkg = file.Name.Name
		}
	}
	return pkg != "" && (name == "" || !x.isStale(pkg+"."+name))
}

// isGenerated reports whether path is written by a command, and thus not in the repository.
func isGenerated(path string) bool {
	return strings.HasPrefix(path, "histories/out")
}
