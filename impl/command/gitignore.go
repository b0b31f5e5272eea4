package command

import (
	"os"

	"multipaxos/internal/system/ospath"
)

// makeIgnoredDir creates a directory for keys or data. It leaves an existing one alone, which may
// hold the user's own files.
func makeIgnoredDir(dir string, mode os.FileMode) error {
	if exists(dir) {
		return nil
	}
	if err := os.MkdirAll(dir, mode); err != nil {
		return err
	}
	keepOutOfGit(dir)
	return nil
}

// keepOutOfGit makes git ignore a directory, in case it is within a repository.
func keepOutOfGit(dir string) {
	if path := ospath.Join(dir, ".gitignore"); !exists(path) {
		_ = os.WriteFile(path, []byte("*\n"), 0o644) // The writes that matter report the same error.
	}
}
