package main

import (
	"errors"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// This file finds the packages of the module, and which of them import which.

// A module has the packages of ./..., by their directories.
type module map[string]goPackage

// A goPackage lists the directories of the module that a package imports.
type goPackage struct {
	imports, testImports []string
	hasTests             bool
}

func loadModule() (module, error) {
	const format = `{{.Module.Path}};{{.ImportPath}};{{join .Imports " "}};` +
		`{{join .TestImports " "}} {{join .XTestImports " "}};{{if or .TestGoFiles .XTestGoFiles}}tests{{end}}`
	output, err := exec.Command("go", "list", "-f", format, "./...").Output()
	if err != nil {
		return nil, errors.New("go list ./... fails")
	}
	m := module{}
	for line := range strings.Lines(string(output)) {
		fields := strings.Split(strings.TrimSpace(line), ";")
		dirs := func(importPaths string) (dirs []string) {
			for importPath := range strings.FieldsSeq(importPaths) {
				if dir, isOurs := strings.CutPrefix(importPath, fields[0]+"/"); isOurs {
					dirs = append(dirs, dir)
				}
			}
			return dirs
		}
		dir := path.Join(".", strings.TrimPrefix(fields[1], fields[0]))
		m[dir] = goPackage{imports: dirs(fields[2]), testImports: dirs(fields[3]), hasTests: fields[4] != ""}
	}
	return m, nil
}

// owner returns the nearest package at or above a path, or "" if there is none.
func (m module) owner(name string) string {
	for ; name != "."; name = path.Dir(name) {
		if _, isPackage := m[name]; isPackage {
			return name
		}
	}
	return ""
}

// importers returns the packages whose code or tests import one of dirs, directly or indirectly.
// An import of a directory in testdata, or of a deleted one, counts as an import of its owner.
func (m module) importers(dirs []string) (found []string) {
	affected := slices.Clone(dirs)
	isAffected := func(imported string) bool { return slices.Contains(affected, m.owner(imported)) }
	for before := 0; before < len(affected); {
		before = len(affected)
		for dir, p := range m {
			if !slices.Contains(affected, dir) && slices.ContainsFunc(p.imports, isAffected) {
				affected = append(affected, dir)
			}
		}
	}
	for dir, p := range m {
		if slices.ContainsFunc(slices.Concat(p.imports, p.testImports), isAffected) {
			found = append(found, dir)
		}
	}
	return found
}

// separateModule returns the directory of the other Go module that holds a file, or "".
func separateModule(file string) string {
	file, _, _ = strings.Cut(file, "/testdata/") // A module there is only the input of a test.
	for dir := file; dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(path.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	return ""
}
