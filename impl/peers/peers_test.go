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
		return cluster.Row{System: system, Version: version, Op: "write", Size: 4000, Clients: 64,
			Rate: rate, Median: 1.25, P99: 20, CPU: 8, Disk: 1.125, Memory: 30, Compacted: compacted}
	}
	failing := write("<b>", "v4.0.0-20240618143154-6a1623140f27", 50, false)
	failing.Errors = 2
	return []cluster.Row{write("a", "", 1000, true), write("a", "", 9000, true), write("a", "", 2345, true), failing,
		{System: "a", Op: "read", Clients: 1, Rate: 1234567, Median: 0.05, P99: 0.1, CPU: 3, Memory: 9}}
}

func TestTablesShowMedians(t *testing.T) {
	var b strings.Builder
	printTables(&b, summarize(sampleRows()))
	const header = "\n\n| | clients | a | <b> v4.0.0-20240618 |\n|---|--:|--:|--:|\n"
	require.Contains(t, b.String(), "every round."+header+
		"| 4 kB writes | 64 | 2,340 | 50† (2 failed) |\n| reads | 1 | 1,230,000 |  |\n\n")
	require.Contains(t, b.String(), "fastest round."+header+"| 4 kB writes | 64 | 1,000 to 9,000 |  |\n\n")
	require.Contains(t, b.String(), "per byte of commands."+header+"| 4 kB writes | 64 | 1.12 | 1.12 |\n\n")
}

func TestRatiosCompareEqualRounds(t *testing.T) {
	var rows []cluster.Row
	add := func(system string, rates ...float64) {
		for _, rate := range rates {
			rows = append(rows, cluster.Row{System: system, Op: "read", Clients: 1, Rate: rate})
		}
	}
	add(library, 100, 400, 200)
	add("complete", 400, 200, 50)
	add("incomplete", 100, 100)
	var b strings.Builder
	printTables(&b, summarize(rows))
	require.Contains(t, b.String(), "| reads | 1 |  | 2.00 (0.25 to 4.00) |  |\n")
}

func TestGeometricMeanOfTheRatios(t *testing.T) {
	var rows []cluster.Row
	for clients, rate := range []float64{50, 800} {
		rows = append(rows, cluster.Row{System: library, Clients: clients, Rate: rate},
			cluster.Row{System: "other", Clients: clients, Rate: 100})
	}
	var b strings.Builder
	printTables(&b, summarize(rows))
	require.Contains(t, b.String(), "Against other, the geometric mean of 2 ratios is 2.000, and the lowest is 0.50.")
}

func TestGoodputIsRelativeToTheCapacity(t *testing.T) {
	row := func(offer, rate float64, recovery bool) cluster.Row {
		return cluster.Row{System: "<a>", Op: "overload", Capacity: 200, Offer: offer, Rate: rate, Recovery: recovery}
	}
	g, others := splitGoodput(append(sampleRows(), row(0.5, 100, false), row(2, 0, false), row(0.5, 20, true)))
	require.Equal(t, sampleRows(), others)
	var b strings.Builder
	g.printTables(&b)
	require.Contains(t, b.String(), "| <a> | 200 | 50 | 0 | 10 |")

	var chart struct {
		Line struct {
			Points string `xml:"points,attr"`
		} `xml:"polyline"`
	}
	require.NoError(t, xml.Unmarshal(g.renderChart(), &chart))
	require.Equal(t, "165,178 480,268", chart.Line.Points)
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

// Rows of other clients would otherwise count as further rounds at the leader.
func TestOlderRowsMustHaveClientsAtTheLeader(t *testing.T) {
	name := filepath.Join(t.TempDir(), "rows.jsonl")
	require.NoError(t, os.WriteFile(name, []byte(`{"Over": "leader"}`), 0o600))
	r, err := openResults(name)
	require.NoError(t, err)
	require.NoError(t, r.close())

	require.NoError(t, os.WriteFile(name, []byte(`{"Over": "tcp"}`), 0o600))
	_, err = openResults(name)
	require.ErrorContains(t, err, "did not run at the leader")
}

func TestSystemsTakeTurns(t *testing.T) {
	o, err := parseOptions(strings.Fields("-rounds 2 -sizes 100,200 -ops read etcd multipaxos@ec2802d"))
	require.NoError(t, err)
	a, b, w := "etcd", "multipaxos@ec2802d", workload{op: "read", size: 100}
	require.Equal(t, []trial{{1, a, w}, {1, b, w}, {2, b, w}, {2, a, w}}, planTrials(o))
}

func TestOverwritesUseStatesOnDisk(t *testing.T) {
	o, err := parseOptions(strings.Fields("-rounds 2 -ops overwrite"))
	require.NoError(t, err)
	var programs []string
	for _, trial := range planTrials(o) {
		programs = append(programs, trial.program())
		require.Equal(t, "1 kB overwrites of 100 MB", trial.workload.String())
	}
	require.Equal(t, strings.Fields("store dragonboat etcd dragonboat etcd store"), programs)
}

func TestOnlyTwoSystemsRunOnPebble(t *testing.T) {
	o, err := parseOptions(strings.Fields("-rounds 1 -ops overwrite -database pebble"))
	require.NoError(t, err)
	var programs []string
	for _, trial := range planTrials(o) {
		programs = append(programs, trial.program())
		require.Contains(t, trial.command(o), "-database pebble")
	}
	require.Equal(t, []string{"pebble", "dragonboat", "dragonboat"}, programs)
}

// runScripts runs the trials with a shell script in place of each system's program.
func runScripts(t *testing.T, args string, scripts map[string]string) (*results, error) {
	sync := syncDisks
	syncDisks = func() {}
	t.Cleanup(func() { syncDisks = sync })

	o, err := parseOptions(strings.Fields("-ops read -clients 1 " + args))
	require.NoError(t, err)
	dir, programs := t.TempDir(), map[string]string{}
	for name, script := range scripts {
		programs[name] = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(programs[name], []byte("#!/bin/sh\n"+script), 0o700))
	}
	r := new(results)
	return r, runTrials(t.Context(), o, programs, filepath.Join(dir, "data"), r)
}

// scriptWithRates returns a script that reports the next rate at each run, or crashes at a zero.
func scriptWithRates(system, rates string) string {
	return `echo >>"$0.runs"; rate=$(echo ` + rates + ` | cut -d ' ' -f $(wc -l <"$0.runs"))
		[ $rate != 0 ] || kill -KILL $$
		echo '{"System": "` + system + `", "Op": "read", "Clients": 1, "Rate": '$rate'}'`
}

func TestOneCrashOfAnotherSystemCostsOnlyItsRound(t *testing.T) {
	r, err := runScripts(t, "multipaxos etcd", map[string]string{
		library: scriptWithRates(library, "100 200 400"),
		"etcd":  scriptWithRates("etcd", "100 0 100"),
	})
	require.NoError(t, err)
	require.Len(t, r.tolerated, 1)
	require.ErrorContains(t, r.tolerated[0], "etcd has failed in round 2: signal: killed; reproduce with: go run .")

	var b strings.Builder
	printTables(&b, summarize(r.rows))
	require.Contains(t, b.String(), "| reads | 1 |  | 2.50 (1.00 to 4.00) |\n")
}

func TestOthersGetTheConditionsAndTheCommitInterval(t *testing.T) {
	r, err := runScripts(t, "-rounds 1 -ops overwrite -keys 9 -tls -pause 5ms multipaxos etcd", map[string]string{
		"store": `echo '{"System": "multipaxos", "Op": "overwrite", "Size": 1000, "Keys": 9,
			"PerCommit": 1500}'`,
		"etcd": `test -s "$2/ca.pem" && printf '{"System": "%s"}' "$*"`,
	})
	require.NoError(t, err)
	require.Contains(t, workloadOf(r.rows[0]).String(), ", pauses of 5ms, TLS")
	require.Contains(t, r.rows[1].System, "-pause 5ms -commit 1500 -tls=true")
}

func TestWeakerReadIsMarked(t *testing.T) {
	for op, isMarked := range map[string]bool{"read": true, "write": false} {
		s := summarize([]cluster.Row{{System: "hashicorp/raft", Op: op, Rate: 7}})
		var tables strings.Builder
		printTables(&tables, s)
		for _, text := range []string{tables.String(), string(renderChart(s))} {
			require.Equal(t, isMarked, strings.Contains(text, "7‡"))
			require.Equal(t, isMarked, strings.Contains(text, "not linearizable"))
		}
	}
}

func TestOwnCrashesAndMissingResultsAreErrors(t *testing.T) {
	r, err := runScripts(t, "multipaxos etcd", map[string]string{
		library: scriptWithRates(library, "0 100 100"),
		"etcd":  scriptWithRates("etcd", "0 0 0"),
	})
	require.ErrorContains(t, err, "multipaxos has failed in round 1")
	require.ErrorContains(t, err, "etcd has failed in round 3")
	require.Len(t, r.rows, 2)
}

func TestHangingTrialIsKilledWithItsNodes(t *testing.T) {
	slack := trialSlack
	trialSlack = 0
	defer func() { trialSlack = slack }()
	// The background process holds the output open, so the trial ends only if that is killed too.
	_, err := runScripts(t, "-rounds 1 -for 50ms -limit 50ms etcd", map[string]string{"etcd": "sleep 3600 & wait"})
	require.ErrorContains(t, err, "etcd has failed in round 1: it has not finished in 100ms")
}

func TestInvalidOptions(t *testing.T) {
	for args, problem := range map[string]string{
		"zookeeper":               `unknown system "zookeeper"`,
		"etcd@v3":                 `unknown system "etcd@v3"`,
		"-sizes 4k":               `"4k" is not a number`,
		"-sizes 2000000":          "command size 2000000 is not between",
		"-clients 1,0":            `number of clients "0"`,
		"-ops scan":               `unknown operation "scan"`,
		"-for 0s":                 "-for 0s is not positive",
		"-ops overwrite -keys 0":  "number of keys 0 is not between",
		"-ops overwrite bare":     "can measure overwrites",
		"-database sqlite":        `unknown database "sqlite"`,
		"-apply 1s":               `-apply "1s" is not a duration between`,
		"-offer 1,NaN":            `offered load "NaN"`,
		"-ops overload,read":      "pass only -ops overload",
		"-fsync 1s":               "-fsync 1s is not between",
		"-pause -1s":              "-pause -1s is not between",
		"-ops overload -pause 1s": "do not pause",
		"-commit -1":              "is negative",
		"-tls bare":               "needs a system other than",
		"-rounds 0":               "-rounds must be positive",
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
		strings.Fields("-rounds 1 -for 100ms -sizes 512000 -clients 2 bare multipaxos")...))
	require.NoError(t, err)
	var r results
	require.NoError(t, measureAll(t.Context(), o, &r))
	require.Len(t, r.rows, 4)
	for _, row := range r.rows {
		require.Positive(t, row.Rate, "%+v", row)
		require.Zero(t, row.Errors, "%+v", row)
		require.Equal(t, row.Op == "write", row.Compacted, "%+v", row)
	}

	o, err = parseOptions(append([]string{"-dir", dir},
		strings.Fields("-rounds 1 -for 100ms -tls -ops overwrite -keys 1000 -clients 64 multipaxos")...))
	require.NoError(t, err)
	require.NoError(t, measureAll(t.Context(), o, &r))
	require.Len(t, r.rows, 5)
	require.Positive(t, r.rows[4].Rate)
	require.GreaterOrEqual(t, r.rows[4].Longest, r.rows[4].P99)
	require.Zero(t, r.rows[4].Errors)

	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}
