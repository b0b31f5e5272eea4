// Package fuzzlog reads the output of Go's fuzzer.
package fuzzlog

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var (
	startingInputs = regexp.MustCompile(`fuzz: elapsed: .*: \d+/(\d+) completed`)
	executions     = regexp.MustCompile(`fuzz: elapsed: .*, execs: (\d+)`)
)

// NoMutantsWarning returns a line for a campaign that has ended before its first mutant, or else "".
// Go runs all starting inputs first, and counts them against -fuzztime.
func NoMutantsWarning(log string) string {
	starting := lastNumber(startingInputs, log)
	if !strings.Contains(log, "fuzz: elapsed: ") || lastNumber(executions, log) > starting {
		return ""
	}
	return fmt.Sprintf("fuzz: no mutant was tried: the campaign ended within its %d starting inputs; "+
		"give it more time or executions\n", starting)
}

// lastNumber returns the number in the last match of a pattern, or 0.
func lastNumber(pattern *regexp.Regexp, log string) (n int) {
	if matches := pattern.FindAllStringSubmatch(log, -1); matches != nil {
		n, _ = strconv.Atoi(matches[len(matches)-1][1])
	}
	return n
}
