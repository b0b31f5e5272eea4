package coreproof

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

// solveCached is like solveBatch, but takes the results from Options.Cache if the same z3 has
// answered the same queries as wanted. Any other result is computed again.
func (r *run) solveCached(ctx context.Context, list []Obligation, results []chan result) {
	if r.options.Cache == "" || r.options.Keep != "" {
		r.solveBatch(ctx, list, results)
		return
	}

	entry := r.cacheEntry(list)
	if values := readCacheEntry(entry); len(values) == len(list) {
		r.cached.Add(int64(len(list)))
		for i, o := range list {
			results[i] <- result{Obligation: o, answer: o.Want, values: values[i]}
		}
		return
	}

	solved := make([]chan result, len(list))
	for i := range solved {
		solved[i] = make(chan result, 1)
	}
	r.solveBatch(ctx, list, solved)
	var values []string
	for i := range list {
		done := <-solved[i]
		if done.passed() {
			values = append(values, done.values)
		}
		results[i] <- done
	}

	text, err := json.Marshal(values)
	if err == nil && len(values) == len(list) && os.MkdirAll(r.options.Cache, 0o755) == nil {
		_ = os.WriteFile(entry, text, 0o644) // The cache only saves time.
	}
}

// cacheEntry returns the path of the file for a batch.
func (r *run) cacheEntry(list []Obligation) string {
	sum := sha256.New()
	fmt.Fprintln(sum, r.solver.Version)
	for _, o := range list {
		fmt.Fprintln(sum, o.Want, len(o.Text), o.Text)
	}
	return filepath.Join(r.options.Cache, fmt.Sprintf("%x.core", sum.Sum(nil)))
}

// readCacheEntry returns z3's values for each obligation, or nil if the entry is missing or torn.
func readCacheEntry(entry string) (values []string) {
	text, err := os.ReadFile(entry)
	if err != nil || json.Unmarshal(text, &values) != nil {
		return nil
	}
	return values
}
