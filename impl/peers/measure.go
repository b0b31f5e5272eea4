package main

import (
	"bytes"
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
)

// A trial is one run of a system's program: a new cluster, measured with each number of clients.
type trial struct {
	system, over, op string
	size             int
}

// planTrials returns the trials of all rounds. Trials that are compared follow each other, so they
// meet the same conditions, and each round starts with another system.
func planTrials(o options) (trials []trial) {
	for round := range o.rounds {
		first := round % len(o.systems)
		order := slices.Concat(o.systems[first:], o.systems[:first])
		for _, over := range o.over {
			for _, op := range o.ops {
				sizes := o.sizes
				if op == "read" {
					sizes = sizes[:1]
				}
				for _, size := range sizes {
					for _, system := range order {
						trials = append(trials, trial{system, over, op, size})
					}
				}
			}
		}
	}
	return trials
}

// measureAll builds the systems and runs all trials. It goes on after a trial has failed.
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
	for _, name := range o.systems {
		fmt.Fprintf(os.Stderr, "building %s\n", name)
		if programs[name], err = buildSystem(ctx, name, scratch); err != nil {
			return err
		}
	}
	trials, start := planTrials(o), time.Now()
	var failures error
	for i, t := range trials {
		fmt.Fprintf(os.Stderr, "[%d/%d, %v] %s: %v\n", i+1, len(trials), time.Since(start).Round(time.Second), t.system,
			workload{t.op, t.size, t.over})
		rows, err := runTrial(ctx, o, t, programs[t.system], filepath.Join(scratch, "data"))
		if err := errors.Join(results.add(rows), ctx.Err()); err != nil {
			return errors.Join(failures, err)
		}
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%w; reproduce with: go run . -rounds 1 -over %s -ops %s "+
				"-sizes %d -clients %s %s", err, t.over, t.op, t.size, o.clients, t.system))
		}
	}
	return failures
}

// runTrial returns the measurements that succeeded, and leaves no files in dir.
func runTrial(ctx context.Context, o options, t trial, program, dir string) ([]cluster.Row, error) {
	c := exec.CommandContext(ctx, program, "-dir", dir, "-over", t.over, "-ops", t.op, "-size", strconv.Itoa(t.size),
		"-clients", o.clients, "-for", o.window.String(), "-limit", o.limit.String())
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // lets it stop its nodes
	c.Stderr = os.Stderr
	output, runErr := c.Output()
	rows, err := decodeRows(bytes.NewReader(output))
	if _, commit, pinned := strings.Cut(t.system, "@"); pinned {
		for i := range rows {
			rows[i].Version = commit
		}
	}
	err = errors.Join(runErr, err, os.RemoveAll(dir))
	syscall.Sync() // the next system must not pay for this one's dirty pages and deletions
	return rows, err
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
	rows []cluster.Row
	file *os.File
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
	return r, nil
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
