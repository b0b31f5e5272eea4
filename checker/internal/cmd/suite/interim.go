package main

import (
	"slices"
	"strings"
	"sync"
)

// An interimSummary tells the user of make check what has been established so far. make check runs
// a list of scripts, called parts. Some parts have a claim, such as "proved" (see claims.go), and
// those may end long before the Go tests do. The summary states the claims at that moment.
//
// Its sentences begin with a dash, so that a search for a line that begins with "Proved:" finds
// only the final summary.
type interimSummary struct {
	results []result // of all parts; while a part runs, only its field part may be read

	mu    sync.Mutex
	ended []result
}

// add records that a part has ended. It returns the summary if that was the last part with a claim,
// and others are left. failures is a line that names the failures so far, or "".
func (s *interimSummary) add(res *result, failures string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = append(s.ended, *res)
	var left []string
	for i := range s.results {
		p := s.results[i].part
		if slices.ContainsFunc(s.ended, func(e result) bool { return e.part.name == p.name }) {
			continue
		}
		if p.claim != nil {
			return ""
		}
		left = append(left, p.name)
	}
	if res.part.claim == nil || len(left) == 0 {
		return ""
	}

	lines := []string{"\n== so far"}
	for _, c := range claims {
		if sentence := c.sentence(s.ended); sentence != "" {
			lines = append(lines, wrap("- "+sentence))
		}
	}
	if failures != "" {
		lines = append(lines, wrap(failures))
	}
	lines = append(lines, wrap("This is not the verdict. These parts have not ended, and may fail: "+
		strings.Join(left, " ")))
	return strings.Join(lines, "\n") + "\n"
}
