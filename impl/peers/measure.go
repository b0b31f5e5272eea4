package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/peers/internal/certificates"
)

// A trial is one run of a system's program: a new cluster, measured with each number of clients.
type trial struct {
	round  int // the first round is 1
	system string
	workload
}

// overwriteSize is the number of bytes of an overwrite.
const overwriteSize = 1000

// program returns the name by which buildSystem knows the trial's program, or "" if the system
// does not have the operation.
func (t trial) program() string {
	if t.TLS && !takesTLS(t.system) {
		return ""
	}
	if t.database != "" && t.system == withWAL {
		return "dragonboat"
	}
	if t.database != "" && t.system == "etcd" || t.system == withWAL {
		return ""
	}
	if t.op != "overwrite" || t.system == "dragonboat" || t.system == "etcd" {
		return t.system
	}
	if atCommit, isLibrary := strings.CutPrefix(t.system, library); isLibrary {
		return cmp.Or(t.database, "store") + atCommit // Earlier releases could not compile it.
	}
	return ""
}

// planTrials returns the trials of all rounds. Trials that are compared follow each other, so they
// meet the same conditions, and each round starts with another system.
func planTrials(o options) (trials []trial) {
	for round := range o.rounds {
		for _, w := range planWorkloads(o) {
			w.Conditions = o.Conditions
			var turns []trial
			for _, system := range o.systems {
				if t := (trial{round + 1, system, w}); t.program() != "" {
					turns = append(turns, t)
				}
			}
			for i := range turns {
				trials = append(trials, turns[(round+i)%len(turns)])
			}
		}
	}
	return trials
}

func planWorkloads(o options) (workloads []workload) {
	for _, op := range o.ops {
		switch op {
		case "read":
			workloads = append(workloads, workload{op: op, size: o.sizes[0]})
		case "overwrite":
			workloads = append(workloads, workload{op: op, size: overwriteSize, keys: o.keys, database: o.database})
		case "overload":
			for _, apply := range o.applies {
				workloads = append(workloads, workload{op: op, size: o.sizes[0], apply: apply})
			}
		default:
			for _, size := range o.sizes {
				workloads = append(workloads, workload{op: op, size: size})
			}
		}
	}
	return workloads
}

// measureAll builds the systems and runs all trials.
func measureAll(ctx context.Context, o options, results *results) error {
	scratch, err := os.MkdirTemp(o.dir, "peers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if scratch, err = filepath.Abs(scratch); err != nil {
		return err
	}

	programs := map[string]string{}
	for _, t := range planTrials(o) {
		if name := t.program(); programs[name] == "" {
			fmt.Fprintf(os.Stderr, "building %s\n", name)
			if programs[name], err = buildSystem(ctx, name, scratch); err != nil {
				return err
			}
		}
	}
	return runTrials(ctx, o, programs, filepath.Join(scratch, "data"), results)
}

// runTrials goes on after a trial has failed. A failure of another system is reported, but is an
// error only if that system fails at a workload in all rounds, and so leaves a gap in the tables.
func runTrials(ctx context.Context, o options, programs map[string]string, dir string, results *results) error {
	trials, start := planTrials(o), time.Now()
	earlierRounds := results.lastRound()
	failedRounds := map[trial]int{}
	var failures error
	for i, t := range trials {
		fmt.Fprintf(os.Stderr, "[%d/%d, %v] %s: %v\n", i+1, len(trials), time.Since(start).Round(time.Second), t.system,
			t.workload)
		o := o
		o.commit = cmp.Or(o.commit, libraryInterval(results.rows, t.workload))
		rows, err := runTrial(ctx, o, t, programs[t.program()], dir)
		for i := range rows {
			rows[i].Round, rows[i].Conditions = earlierRounds+t.round, t.Conditions
		}
		if err := errors.Join(results.add(rows), ctx.Err()); err != nil {
			return errors.Join(failures, err)
		}
		if err == nil {
			continue
		}

		err = fmt.Errorf("%s has failed in round %d: %w; reproduce with: %s", t.system, t.round, err, t.command(o))
		anyRound := trial{0, t.system, t.workload}
		failedRounds[anyRound]++
		if strings.HasPrefix(t.system, library) || failedRounds[anyRound] == o.rounds {
			failures = errors.Join(failures, err)
		} else {
			results.tolerated = append(results.tolerated, err)
		}
	}
	return failures
}

// command returns the command line that runs only this trial.
func (t trial) command(o options) string {
	amount := fmt.Sprint("-sizes ", t.size)
	if t.op == "overwrite" {
		amount = fmt.Sprintf("-keys %d -commit %d", t.keys, o.commit)
	}
	if t.database != "" {
		amount += " -database " + t.database
	}
	if t.op == "overload" {
		amount += fmt.Sprintf(" -apply %v -offer %s", t.apply, o.offers)
	}
	_, conditions := describeConditions(t.Conditions)
	return fmt.Sprintf("go run . -rounds 1 -ops %s %s -clients %s %s", t.op, amount+conditions, o.clients, t.system)
}

// runTrial returns the measurements that succeeded, and leaves no processes, and no files in dir.
func runTrial(ctx context.Context, o options, t trial, program, dir string) ([]cluster.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, o.trialTimeout(t))
	defer cancel()
	if t.TLS {
		if err := certificates.Write(dir); err != nil {
			return nil, err
		}
	}
	line := withSlowDisk(t.Fsync, program, "-dir", dir, "-ops", t.op, "-size", strconv.Itoa(t.size),
		"-keys", strconv.Itoa(t.keys), "-clients", o.clients, "-for", o.window.String(), "-limit", o.limit.String(),
		"-database", t.database, "-apply", t.apply.String(), "-offer", o.offers,
		"-pause", t.Pause.String(), "-commit", strconv.Itoa(o.commit), fmt.Sprint("-tls=", t.TLS))
	c := exec.CommandContext(ctx, line[0], line[1:]...)
	if t.system == withWAL {
		c.Env = append(os.Environ(), "PEERS_PEBBLE_WAL=1") // The nodes inherit it.
	}
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	killGroup := func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }
	c.Cancel = killGroup
	c.Stderr = os.Stderr

	output, runErr := c.Output()
	if runErr != nil && c.Process != nil {
		_ = killGroup() // Nodes may have outlived the program.
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		runErr = fmt.Errorf("it has not finished in %v", o.trialTimeout(t))
	}
	rows, err := decodeRows(bytes.NewReader(output))
	if _, commit, pinned := strings.Cut(t.system, "@"); pinned {
		for i := range rows {
			rows[i].Version = commit
		}
	}
	err = errors.Join(runErr, err, os.RemoveAll(dir))
	syncDisks() // the next system must not pay for this one's dirty pages and deletions
	return rows, err
}

// Tests replace these.
var (
	syncDisks = func() { syscall.Sync() }
	// trialSlack is the time that a trial may take to start, and to stop its clients.
	trialSlack = 5 * time.Minute
)

// trialTimeout is more than a trial takes unless it hangs. Each number of clients has a warm-up and
// a measurement, and any system writes a key in a millisecond.
func (o options) trialTimeout(t trial) time.Duration {
	phases := 2 * (1 + strings.Count(o.clients, ","))
	if t.op == "overload" {
		phases = 2 * (3 + strings.Count(o.offers, ","))
	}
	return trialSlack + time.Duration(phases)*max(o.window, o.limit) + time.Duration(t.keys)*time.Millisecond
}

func decodeRows(r io.Reader) (rows []cluster.Row, err error) {
	for d := json.NewDecoder(r); ; {
		var row cluster.Row
		if err := d.Decode(&row); errors.Is(err, io.EOF) {
			return rows, nil
		} else if err != nil {
			return rows, fmt.Errorf("row %d: %w", len(rows)+1, err)
		}
		rows = append(rows, row)
	}
}

// results collects measurements, and saves them if it has a file.
type results struct {
	rows      []cluster.Row
	tolerated []error // the failures of other systems
	file      *os.File
}

// openResults reads the rows that the named file already holds. The name may be empty.
func openResults(name string) (r *results, err error) {
	if r = new(results); name == "" {
		return r, nil
	}
	if r.file, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644); err != nil {
		return nil, err
	}
	if r.rows, err = decodeRows(r.file); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", name, err), r.close())
	}
	if slices.ContainsFunc(r.rows, func(row cluster.Row) bool { return cmp.Or(row.Over, "leader") != "leader" }) {
		err := fmt.Errorf("%s: remove the rows whose clients did not run at the leader", name)
		return nil, errors.Join(err, r.close())
	}
	return r, nil
}

func (r *results) lastRound() (round int) {
	for _, row := range r.rows {
		round = max(round, row.Round)
	}
	return round
}

func (r *results) add(rows []cluster.Row) error {
	if r.rows = append(r.rows, rows...); r.file == nil {
		return nil
	}
	for _, row := range rows {
		if err := json.NewEncoder(r.file).Encode(row); err != nil {
			return err
		}
	}
	return nil
}

func (r *results) close() error {
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}
