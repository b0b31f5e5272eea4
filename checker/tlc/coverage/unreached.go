package coverage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// UnreachedFile, next to models.json, lists the branches of the specification that no model takes.
// Each line has the name of a branch, " - " and a reason; # starts a comment line. Branches below
// the line "[full]" are taken only by models of the tier Full.
const UnreachedFile = "unreached.txt"

// listedFor returns the branches that need not be taken within a scope.
func listedFor(dir string, scope Scope) ([]unreached, error) {
	listed, err := readUnreached(filepath.Join(dir, UnreachedFile))
	switch scope {
	case Full:
		listed = slices.DeleteFunc(listed, func(u unreached) bool { return u.full })
	case Actions:
		listed = slices.DeleteFunc(listed, func(u unreached) bool { return !isAction(u.name) })
	}
	return listed, err
}

// An unreached is a line of the UnreachedFile.
type unreached struct {
	name string
	line int
	full bool // full is set if only the scope Full requires the branch.
}

// readUnreached reads the list. Without a file, each branch must be taken.
func readUnreached(path string) ([]unreached, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var listed []unreached
	number, full := 0, false
	for line := range strings.Lines(string(text)) {
		number++
		line = strings.TrimSpace(line)
		name, reason, ok := strings.Cut(line, " - ")
		switch {
		case line == "" || line[0] == '#':
		case line == "[full]":
			full = true
		case !ok || reason == "":
			return nil, fmt.Errorf("%s:%d: malformed line %q: the format is \"BRANCH - reason\"", path, number, line)
		case contains(listed, name):
			return nil, fmt.Errorf("%s:%d: duplicate branch %q", path, number, name)
		default:
			listed = append(listed, unreached{name, number, full})
		}
	}
	return listed, nil
}

func contains(listed []unreached, name string) bool {
	return slices.ContainsFunc(listed, func(u unreached) bool { return u.name == name })
}
