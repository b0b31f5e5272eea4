package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/peers/cluster"
)

// sampleRows has three rounds of one system's writes, and one round of everything else.
func sampleRows() []cluster.Row {
	write := func(system, version string, rate float64, compacted bool) cluster.Row {
		return cluster.Row{System: system, Version: version, Over: "leader", Op: "write", Size: 4000, Clients: 64,
			Rate: rate, Median: 1.25, P99: 20, CPU: 8, Disk: 1.125, Memory: 30, Compacted: compacted}
	}
	failing := write("<b>", "v4.0.0-20240618143154-6a1623140f27", 50, false)
	failing.Errors = 2
	return []cluster.Row{write("a", "", 1000, true), write("a", "", 9000, true), write("a", "", 2345, true), failing,
		{System: "a", Over: "tcp", Op: "read", Clients: 1, Rate: 1234567, Median: 0.05, P99: 0.1, CPU: 3, Memory: 9}}
}

func TestTablesShowMedians(t *testing.T) {
	var b strings.Builder
	printTables(&b, summarize(sampleRows()))
	const header = "\n\n| | clients | a | <b> v4.0.0-20240618 |\n|---|--:|--:|--:|\n"
	require.Contains(t, b.String(), "every round."+header+
		"| 4 kB writes | 64 | 2,340 | 50† (2 failed) |\n| reads over TCP | 1 | 1,230,000 |  |\n\n")
	require.Contains(t, b.String(), "fastest round."+header+"| 4 kB writes | 64 | 1,000 to 9,000 |  |\n\n")
	require.Contains(t, b.String(), "per byte of commands."+header+"| 4 kB writes | 64 | 1.12 | 1.12 |\n\n")
}

func TestRatiosCompareEqualRounds(t *testing.T) {
	var rows []cluster.Row
	add := func(system string, rates ...float64) {
		for _, rate := range rates {
			rows = append(rows, cluster.Row{System: system, Over: "leader", Op: "read", Clients: 1, Rate: rate})
		}
	}
	add(library, 100, 400, 200)
	add("complete", 400, 200, 50)
	add("incomplete", 100, 100)
	var b strings.Builder
	printTables(&b, summarize(rows))
	require.Contains(t, b.String(), "| reads | 1 |  | 2.00 (0.25 to 4.00) |  |\n")
}

func TestChartHasProportionalBars(t *testing.T) {
	var chart struct {
		Rects []struct {
			Width string `xml:"width,attr"`
		} `xml:"rect"`
		Texts []string `xml:"text"`
	}
	require.NoError(t, xml.Unmarshal(renderChart(summarize(sampleRows())), &chart))
	var widths []string
	for _, r := range chart.Rects {
		widths = append(widths, r.Width)
	}
	require.Equal(t, []string{"100%", "39", "1", "150"}, widths, "the background, and a bar for each cell")
	require.Subset(t, chart.Texts, []string{"<b> v4.0.0-20240618", "2,340", "no result"})
}

func TestRowsFileAccumulates(t *testing.T) {
	name, rows := filepath.Join(t.TempDir(), "rows.jsonl"), sampleRows()
	for _, part := range [][]cluster.Row{rows[:2], rows[2:]} {
		r, err := openResults(name)
		require.NoError(t, err)
		require.NoError(t, r.add(part))
		require.NoError(t, r.close())
	}
	r, err := openResults(name)
	require.NoError(t, err)
	require.Equal(t, rows, r.rows)
	require.NoError(t, r.close())
}

func TestSystemsTakeTurns(t *testing.T) {
	o, err := parseOptions(strings.Fields("-rounds 2 -sizes 100,200 -ops read etcd multipaxos@ec2802d"))
	require.NoError(t, err)
	a, b := trial{"etcd", "leader", "read", 100}, trial{"multipaxos@ec2802d", "leader", "read", 100}
	require.Equal(t, []trial{a, b, b, a}, planTrials(o))
}

func TestInvalidOptions(t *testing.T) {
	for args, problem := range map[string]string{
		"zookeeper":      `unknown system "zookeeper"`,
		"etcd@v3":        `unknown system "etcd@v3"`,
		"-sizes 4k":      `"4k" is not a number`,
		"-sizes 2000000": "command size 2000000 is not between",
		"-clients 1,0":   `number of clients "0"`,
		"-ops scan":      `unknown operation "scan"`,
		"-over udp":      `unknown value "udp"`,
		"-for 0s":        "-for 0s is not positive",
		"-rounds 0":      "-rounds must be positive",
	} {
		_, err := parseOptions(strings.Fields(args))
		require.ErrorContains(t, err, problem, args)
	}
}

func TestMeasuresRealClusters(t *testing.T) {
	if testing.Short() {
		t.Skip("builds and runs three systems")
	}
	dir := t.TempDir()
	o, err := parseOptions(append([]string{"-dir", dir},
		strings.Fields("-rounds 1 -for 100ms -sizes 512000 -clients 2 -over leader,tcp bare multipaxos tls")...))
	require.NoError(t, err)
	var r results
	require.NoError(t, measureAll(t.Context(), o, &r))
	require.Len(t, r.rows, 12)
	for _, row := range r.rows {
		require.Positive(t, row.Rate, "%+v", row)
		require.Zero(t, row.Errors, "%+v", row)
		require.Equal(t, row.Op == "write", row.Compacted, "%+v", row)
	}
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}
