package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A lineRange is the lines from first to last, inclusive.
type lineRange struct{ first, last int }

func (r lineRange) overlaps(s lineRange) bool { return max(r.first, s.first) <= min(r.last, s.last) }

// changedSince returns the mutants of the lines that differ from a commit in the working tree.
func changedSince(ctx context.Context, root, commit string, all []mutation) ([]mutation, error) {
	// The flags override what a user's configuration may change in the format.
	diff, err := git(ctx, root, "diff", "--unified=0", "--inter-hunk-context=0", "--no-color", "--no-ext-diff",
		"--no-prefix", "--relative", "--find-renames", "--end-of-options", commit, "--", "*.go")
	if err != nil {
		return nil, err
	}
	untracked, err := git(ctx, root, "ls-files", "-z", "--others", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, err
	}

	changed := addedLines(diff)
	for file := range strings.SplitSeq(untracked, "\x00") {
		changed[file] = []lineRange{{1, math.MaxInt}}
	}
	return slices.DeleteFunc(slices.Clone(all), func(m mutation) bool {
		return !slices.ContainsFunc(changed[m.file], m.lines.overlaps)
	}), nil
}

var hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// addedLines returns the lines that a diff without context adds, by file.
func addedLines(diff string) map[string][]lineRange {
	added := map[string][]lineRange{}
	var file string
	for line := range strings.Lines(diff) {
		if name, ok := strings.CutPrefix(line, "+++ "); ok {
			file = strings.TrimSpace(name)
		} else if m := hunkHeader.FindStringSubmatch(line); m != nil {
			first, _ := strconv.Atoi(m[1]) // the pattern admits only digits
			count, _ := strconv.Atoi(cmp.Or(m[2], "1"))
			added[file] = append(added[file], lineRange{first, first + count - 1})
		}
	}
	return added
}

func git(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "core.quotePath=false"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	output, err := cmd.Output()
	if err != nil {
		reason, _, _ := strings.Cut(stderr.String(), "\n")
		return "", fmt.Errorf("git %s: %s", args[0], cmp.Or(reason, err.Error()))
	}
	return string(output), nil
}
