package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/peers/cluster"
)

// A workload is what the clients do, regardless of their number.
type workload struct {
	op   string
	size int
	keys int // the number of keys that overwrites choose from

	database string        // for overwrites: "pebble", or empty for bbolt
	apply    time.Duration // for overload
	cluster.Conditions
}

func workloadOf(r cluster.Row) workload {
	return workload{r.Op, r.Size, r.Keys, r.Database, r.Apply, r.Conditions}
}

func (w workload) String() string {
	conditions, _ := describeConditions(w.Conditions)
	if w.op == "overload" {
		return fmt.Sprintf("%v with an Apply of %v", workload{op: "write", size: w.size}, w.apply) + conditions
	}

	text := "reads"
	if w.op != "read" && w.size%1000 == 0 {
		text = fmt.Sprintf("%d kB %ss", w.size/1000, w.op)
	} else if w.op != "read" {
		text = fmt.Sprintf("%d B %ss", w.size, w.op)
	}
	if w.op == "overwrite" {
		text += fmt.Sprintf(" of %s MB", formatNumber(float64(w.keys)*float64(w.size)/1e6))
	}
	if w.database != "" {
		text += " in Pebble"
	}
	return text + conditions
}

// A cellKey identifies the measurements that are rounds of one another.
type cellKey struct {
	workload
	clients int
	system  string // the system's name and version
}

// A cell holds the medians of all rounds. Compacted is set if it is in every round, and Errors is
// the total.
type cell struct {
	cluster.Row
	rounds           int
	minRate, maxRate float64

	// ratios has this library's rate divided by this system's, for each round in which both have a
	// result. Only the measurements of one round met the same conditions.
	ratios []float64
}

// caveat returns the mark of a cell that does less work than those beside it, or "".
func (c cell) caveat() string {
	if c.Op == "read" && c.System == "hashicorp/raft" {
		return "‡"
	}
	return ""
}

// footnote explains that mark if a cell has it.
func (s summary) footnote() string {
	for _, c := range s.cells {
		if c.caveat() != "" {
			return c.caveat() + " This read is not linearizable."
		}
	}
	return ""
}

// summary holds the cells, and the values of each dimension in the order of their first appearance.
type summary struct {
	cells     map[cellKey]cell
	workloads []workload
	clients   []int
	systems   []string
}

func summarize(rows []cluster.Row) summary {
	s := summary{cells: map[cellKey]cell{}}
	rounds := map[cellKey][]cluster.Row{}
	for _, r := range rows {
		key := cellKey{workloadOf(r), r.Clients, systemLabel(r)}
		rounds[key] = append(rounds[key], r)
		s.workloads = appendIfNew(s.workloads, key.workload)
		s.clients = appendIfNew(s.clients, key.clients)
		s.systems = appendIfNew(s.systems, key.system)
	}
	for key, rows := range rounds {
		c := newCell(rows)
		if key.system != library {
			c.ratios = ratios(rounds[cellKey{key.workload, key.clients, library}], rows)
		}
		s.cells[key] = c
	}
	return s
}

// ratios divides the rates of equal rounds. Files of earlier releases do not number the rounds, so
// their rows are paired in order, and only if none is missing.
func ratios(ours, theirs []cluster.Row) (ratios []float64) {
	byRound := func(rows []cluster.Row) map[int][]float64 {
		rates := map[int][]float64{}
		for _, r := range rows {
			rates[r.Round] = append(rates[r.Round], r.Rate)
		}
		return rates
	}
	ourRates := byRound(ours)
	for round, theirRates := range byRound(theirs) {
		if len(ourRates[round]) != len(theirRates) {
			continue
		}
		for i, rate := range theirRates {
			ratios = append(ratios, ourRates[round][i]/rate)
		}
	}
	return ratios
}

// systemLabel returns a system's name and version, without the time and hash of a pseudo-version.
func systemLabel(r cluster.Row) string {
	version := r.Version
	if parts := strings.Split(version, "-"); len(parts) == 3 && len(parts[1]) == len("20060102150405") {
		version = parts[0] + "-" + parts[1][:len("20060102")]
	}
	return strings.TrimSpace(r.System + " " + version)
}

func newCell(rounds []cluster.Row) cell {
	c := cell{Row: rounds[0], rounds: len(rounds), minRate: math.Inf(1)}
	c.Errors = 0
	for _, r := range rounds {
		c.Errors, c.Compacted = c.Errors+r.Errors, c.Compacted && r.Compacted
		c.minRate, c.maxRate = min(c.minRate, r.Rate), max(c.maxRate, r.Rate)
	}
	c.Rate = median(rounds, func(r cluster.Row) float64 { return r.Rate })
	c.Median = median(rounds, func(r cluster.Row) float64 { return r.Median })
	c.P99 = median(rounds, func(r cluster.Row) float64 { return r.P99 })
	c.Longest = median(rounds, func(r cluster.Row) float64 { return r.Longest })
	c.PerCommit = median(rounds, func(r cluster.Row) float64 { return r.PerCommit })
	c.CPU = median(rounds, func(r cluster.Row) float64 { return r.CPU })
	c.Disk = median(rounds, func(r cluster.Row) float64 { return r.Disk })
	c.Memory = median(rounds, func(r cluster.Row) float64 { return r.Memory })
	return c
}

func median[T any](rows []T, value func(T) float64) float64 {
	var values []float64
	for _, r := range rows {
		values = append(values, value(r))
	}
	slices.Sort(values)
	return (values[len(values)/2] + values[(len(values)-1)/2]) / 2
}

func describeRounds(s summary) string {
	fewest, most := math.MaxInt, 0
	for _, c := range s.cells {
		fewest, most = min(fewest, c.rounds), max(most, c.rounds)
	}
	switch {
	case most == 1:
		return "one round"
	case fewest == most:
		return fmt.Sprintf("medians of %d rounds", most)
	}
	return fmt.Sprintf("medians of %d to %d rounds", fewest, most)
}

func appendIfNew[T comparable](list []T, v T) []T {
	if slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}

// formatNumber returns a positive number with three significant digits and thousands separators.
func formatNumber(v float64) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'e', 2, 64), 64)
	text := strconv.FormatFloat(rounded, 'f', -1, 64)
	if rounded >= 1000 {
		for i := len(text) - 3; i > 0; i -= 3 {
			text = text[:i] + "," + text[i:]
		}
	}
	return text
}
