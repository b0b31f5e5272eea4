package main

import (
	"go/build"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// A subject is a package to mutate, with the packages whose tests may kill its mutants, in order.
type subject struct {
	dir      string
	testedBy []string
}

const (
	simulator  = "impl/member/fullsim"
	components = "impl/internal/member" // each package below it is a part of impl/member
)

// findSubjects returns the packages of the server in the module at root.
func findSubjects(root string) ([]subject, error) {
	memberTests := []string{"impl/member", simulator, "impl/httpapi", "checker/refine/journalmerge"}
	subjects := []subject{
		{"impl/member", memberTests},
		{"impl/disk", []string{"impl/disk", "impl/member", simulator}},
		{"impl/batch", []string{"impl/batch", "impl/member", simulator}},
		{"impl/transport/chunked", []string{"impl/transport/chunked", "impl/member", simulator}},
		{"impl/transport", []string{"impl/transport", "impl/member", "impl/httpapi"}},
		{"internal/system/pki", []string{"internal/system/pki", "impl/transport", "impl/httpapi"}},
		{"impl/httpapi", []string{"impl/httpapi"}},
		{"impl/internal/server/cowmap", []string{"impl/internal/server/cowmap", "impl/kv", "impl/bank"}},
	}

	entries, err := os.ReadDir(filepath.Join(root, components))
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !e.IsDir() || e.Name() == "membertest" || e.Name() == "testdata" {
			continue
		}
		dir := path.Join(components, e.Name())
		pkg, err := build.ImportDir(filepath.Join(root, dir), 0)
		if err != nil {
			return nil, err
		}

		var testedBy []string
		if len(pkg.TestGoFiles)+len(pkg.XTestGoFiles) > 0 { // otherwise there is no test binary to run
			testedBy = []string{dir}
		}
		subjects = append(subjects, subject{dir, append(testedBy, memberTests...)})
	}
	return subjects, nil
}

// withPackagesOf adds the packages that paths name, directly or by a file, if they have tests.
func withPackagesOf(root string, subjects []subject, paths []string) []subject {
	for _, dir := range paths {
		if dir = path.Clean(dir); path.Ext(dir) == ".go" {
			dir = path.Dir(dir)
		}
		pkg, err := build.ImportDir(filepath.Join(root, dir), 0)
		isNew := !slices.ContainsFunc(subjects, func(s subject) bool { return s.dir == dir })
		if err == nil && isNew && dir != "." && len(pkg.TestGoFiles)+len(pkg.XTestGoFiles) > 0 {
			subjects = append(slices.Clip(subjects), subject{dir, []string{dir}})
		}
	}
	return subjects
}
