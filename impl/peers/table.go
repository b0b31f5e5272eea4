package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"multipaxos/internal/text/markdown"
)

// A table shows one quantity, with a line for each workload and number of clients, and a column for
// each system.
type table struct {
	title  string
	format func(cell) string // "" if the cell lacks the quantity
}

var tables = []table{
	{"Operations per second. † The log was not compacted during every round.", formatRate},
	{"Operations per second in the slowest and the fastest round.", func(c cell) string {
		if c.rounds == 1 {
			return ""
		}
		return formatNumber(c.minRate) + " to " + formatNumber(c.maxRate)
	}},
	{"The rate of " + library + " divided by each system's in the same round: median and range.", formatRatio},
	{"Latency in ms: median and 99th percentile.", func(c cell) string {
		return formatNumber(c.Median) + " / " + formatNumber(c.P99)
	}},
	{"Longest latency in ms.", func(c cell) string {
		if c.Longest == 0 {
			return ""
		}
		return formatNumber(c.Longest)
	}},
	{"Commands per commit of the database.", func(c cell) string {
		if c.PerCommit == 0 {
			return ""
		}
		return formatNumber(c.PerCommit)
	}},
	{"CPU time of all processes per operation, in µs.", func(c cell) string { return formatNumber(c.CPU) }},
	{"Bytes that a node writes to disk per byte of commands.", func(c cell) string {
		if c.Disk == 0 {
			return ""
		}
		return formatNumber(c.Disk)
	}},
	{"Peak resident memory of the leader's process, in MB.", func(c cell) string { return formatNumber(c.Memory) }},
}

func formatRate(c cell) string {
	text := formatNumber(c.Rate)
	if c.Op != "read" && !c.Compacted {
		text += "†"
	}
	if c.Errors > 0 {
		text += fmt.Sprintf(" (%d failed)", c.Errors)
	}
	return text
}

func formatRatio(c cell) string {
	if len(c.ratios) == 0 {
		return ""
	}
	text := fmt.Sprintf("%.2f", median(c.ratios, func(ratio float64) float64 { return ratio }))
	if len(c.ratios) > 1 {
		text += fmt.Sprintf(" (%.2f to %.2f)", slices.Min(c.ratios), slices.Max(c.ratios))
	}
	return text
}

// printTables prints all tables that have any lines, in Markdown.
func printTables(w io.Writer, s summary) {
	columns := []markdown.Right{"clients"}
	for _, system := range s.systems {
		columns = append(columns, markdown.Right(system))
	}
	for _, t := range tables {
		if lines := t.lines(s); lines != "" {
			fmt.Fprintf(w, "\n%s\n\n%s%s", t.title, markdown.Header("", columns), lines)
		}
	}
	if note := s.footnote(); note != "" {
		fmt.Fprintf(w, "\n%s\n", note)
	}
	for _, system := range s.systems {
		printMeanRatio(w, s, system)
	}
}

// printMeanRatio sums up a system's column of ratios, if that has several cells.
func printMeanRatio(w io.Writer, s summary, system string) {
	var cells, logSum float64
	lowest := math.Inf(1)
	for key, c := range s.cells {
		if key.system == system && len(c.ratios) > 0 {
			ratio := median(c.ratios, func(ratio float64) float64 { return ratio })
			cells++
			logSum += math.Log(ratio)
			lowest = min(lowest, ratio)
		}
	}
	if cells > 1 {
		fmt.Fprintf(w, "\nAgainst %s, the geometric mean of %v ratios is %.3f, and the lowest is %.2f.\n", system, cells,
			math.Exp(logSum/cells), lowest)
	}
}

func (t table) lines(s summary) string {
	var lines strings.Builder
	for _, w := range s.workloads {
		for _, clients := range s.clients {
			texts := make([]string, len(s.systems))
			for i, system := range s.systems {
				if c, ok := s.cells[cellKey{w, clients, system}]; ok && t.format(c) != "" {
					texts[i] = t.format(c) + c.caveat()
				}
			}
			if strings.Join(texts, "") != "" {
				lines.WriteString(markdown.Row(w, clients, texts))
			}
		}
	}
	return lines.String()
}
