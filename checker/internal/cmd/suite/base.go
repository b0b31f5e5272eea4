package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
)

// This file asks git what has changed since the base: a commit whose tests are taken to pass. No
// remote branch can be the base, because nobody may have tested what was pushed to a fork.

// passedFile holds the last commit on which make check passed with a clean working tree.
const passedFile = ".bin/check.passed"

// A base is the commit with which make check compares the working tree.
type base struct {
	commit string
	origin string // why the commit is the base, for the summary
}

// findBase returns the last commit that has passed, or else the commit with which the clone began.
func findBase() (base, error) {
	if passed, err := os.ReadFile(passedFile); err == nil {
		if commit := strings.TrimSpace(string(passed)); hasModule(commit) {
			return base{commit, "on which make check last passed"}, nil
		}
	}
	// The reflog of a linked worktree begins at any commit of the user, so the main one decides.
	reflog, _ := git("rev-list", "--walk-reflogs", "main-worktree/HEAD", "--")
	if commits := strings.Fields(reflog); len(commits) > 0 && hasModule(commits[len(commits)-1]) {
		return base{commits[len(commits)-1], "the oldest in the reflog of HEAD"}, nil
	}
	return base{}, errors.New("git has no earlier commit of this directory to compare with")
}

// hasModule reports whether a commit has the module in the working directory. A copy that an
// enclosing repository ignores would never seem to change.
func hasModule(commit string) bool {
	_, err := git("cat-file", "-e", commit+":./go.mod")
	return commit != "" && err == nil
}

// changedFiles lists the files that differ from a commit, whether they are committed, uncommitted
// or untracked. It lists a moved file under both names.
func changedFiles(commit string) ([]string, error) {
	differing, diffErr := git("diff", "-z", "--name-only", "--no-renames", "--relative", commit, "--")
	tagged, listErr := git("ls-files", "-z", "-v", "--cached", "--others", "--exclude-standard")
	if diffErr != nil || listErr != nil {
		return nil, errors.New("git cannot compare this directory with the commit " + commit)
	}
	isSeparator := func(r rune) bool { return r == 0 }
	files := strings.FieldsFunc(differing, isSeparator)
	for entry := range strings.FieldsFuncSeq(tagged, isSeparator) {
		// git diff looks only at the files with the tag H. The others are untracked, or are marked
		// with assume-unchanged or skip-worktree.
		if tag, file, _ := strings.Cut(entry, " "); tag != "H" {
			files = append(files, file)
		}
	}
	return files, nil
}

// cleanCommit returns the commit of HEAD if the working tree equals it, and otherwise "".
func cleanCommit() string {
	head, _ := git("rev-parse", "HEAD")
	head = strings.TrimSpace(head)
	if changed, err := changedFiles(head); err != nil || len(changed) > 0 {
		return ""
	}
	return head
}

// recordPass makes a commit the next base. The commit is what cleanCommit returned before the
// tests. If the tree has changed since, the tests may have seen other code.
func recordPass(commit string) {
	if commit != "" && commit == cleanCommit() {
		_ = os.WriteFile(passedFile, []byte(commit+"\n"), 0o644) // On an error, the older base stays.
	}
}

func git(args ...string) (string, error) {
	output, err := exec.Command("git", args...).Output()
	return string(output), err
}
