package fuzz

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"multipaxos/fuzz/episode/fuzzinput"
	"multipaxos/fuzz/runs"
)

// Go runs each input of its cache before it mutates any. A long run nearly always changes some
// counter, so Go keeps most mutants of FuzzSchedule, and each start would take as long as all
// earlier sessions together. This file starts the fuzzer with a sample of its cache instead.

var cached = flag.Int("cached", 40, "start FuzzSchedule with at most this many inputs from Go's cache")

// useSampleOfCache points Go to a sample in dir, if it fuzzes FuzzSchedule and its cache is large.
// The function keep adds the session's new inputs to the real cache.
func useSampleOfCache(dir string) (keep func() error, err error) {
	const target = "FuzzSchedule"
	keep = func() error { return nil }
	pattern, cacheDir := flag.Lookup("test.fuzz").Value.String(), flag.Lookup("test.fuzzcachedir").Value
	if isTarget, _ := regexp.MatchString(pattern, target); pattern == "" || !isTarget || cacheDir.String() == "" {
		return keep, nil
	}
	cache, sample := filepath.Join(cacheDir.String(), target), filepath.Join(dir, target)
	total, err := sampleCache(cache, sample, *cached)
	if err != nil || total <= *cached {
		return keep, err
	}
	fmt.Printf("fuzz: starting with a sample of the %d inputs in Go's cache; -args -cached N sets its size\n", total)
	return func() error { return copyNewFiles(sample, cache) }, cacheDir.Set(dir)
}

// sampleCache copies up to n random inputs from the cache to sample, and counts those in the cache.
// It deletes none, because another session may be reading them.
func sampleCache(cache, sample string, n int) (total int, err error) {
	files, err := os.ReadDir(cache)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err := errors.Join(err, os.MkdirAll(sample, 0o755)); err != nil {
		return 0, err
	}
	for _, i := range rand.Perm(len(files)) {
		if n <= 0 {
			break
		}
		// Go ignores damaged files too.
		input, err := runs.ReadInput(filepath.Join(cache, files[i].Name()))
		if err == nil && !fuzzinput.IsStray(input) {
			if err := copyNewFile(cache, sample, files[i].Name()); err != nil {
				return 0, err
			}
			n--
		}
	}
	return len(files), nil
}

func copyNewFiles(from, to string) error {
	files, err := os.ReadDir(from)
	err = errors.Join(err, os.MkdirAll(to, 0o755))
	for _, file := range files {
		err = errors.Join(err, copyNewFile(from, to, file.Name()))
	}
	return err
}

// copyNewFile does not replace a file. Go names an input by its hash, so the content is the same.
func copyNewFile(from, to, name string) error {
	if _, err := os.Stat(filepath.Join(to, name)); err == nil {
		return nil
	}
	content, err := os.ReadFile(filepath.Join(from, name))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, name), content, 0o644)
}

func TestSecondStartRunsASampleAndKeepsTheCache(t *testing.T) {
	cacheDir, dir := t.TempDir(), t.TempDir()
	cache := filepath.Join(cacheDir, "FuzzSchedule")
	put := func(dir, name, input string) {
		must(t, os.MkdirAll(dir, 0o755))
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(seed{input: []byte(input)}.file()), 0o644))
	}
	list := func(dir string) (names []string) {
		files, err := os.ReadDir(dir)
		must(t, err)
		for _, file := range files {
			names = append(names, file.Name())
		}
		return names
	}
	setFlag := func(name, value string) {
		before := flag.Lookup(name).Value.String()
		t.Cleanup(func() { must(t, flag.Set(name, before)) })
		must(t, flag.Set(name, value))
	}
	start := func(target string) (used string, keep func() error) {
		setFlag("test.fuzz", target)
		setFlag("test.fuzzcachedir", cacheDir)
		keep, err := useSampleOfCache(dir)
		must(t, err)
		return filepath.Join(flag.Lookup("test.fuzzcachedir").Value.String(), "FuzzSchedule"), keep
	}

	setFlag("cached", "3")
	if used, _ := start("FuzzSchedule"); used != cache {
		t.Errorf("the first start uses %s, want Go's cache", used)
	}
	for n := range 10 {
		put(cache, fmt.Sprint("schedule", n), fmt.Sprintf("MOVES3b0%d b", n))
		put(cache, fmt.Sprint("stray", n), "MOVE3b00 b")
	}
	if used, _ := start("FuzzKV"); used != cache {
		t.Errorf("another target uses %s, want Go's cache", used)
	}
	used, keep := start("^FuzzSchedule$")
	wantMatch(t, fmt.Sprint(list(used)), `^\[schedule\d schedule\d schedule\d\]$`)

	want := slices.Concat([]string{"new"}, list(cache))
	put(used, "new", "MOVES3b00 e")
	must(t, keep())
	if got := list(cache); !slices.Equal(got, want) {
		t.Errorf("the cache has %v, want %v", got, want)
	}
}
