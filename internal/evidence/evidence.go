// Package evidence carries the figures of a check that has run to the summary of make check, which
// is another process. The summary thus never depends on the wording of a check's output.
package evidence

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
)

// FileVariable names the environment variable with the file to which [Report] appends.
const FileVariable = "MULTIPAXOS_EVIDENCE"

// Figures are what one check has counted. The check leaves the fields of other checks zero.
type Figures struct {
	// The proofs.
	CodeObligations, AlgorithmObligations int
	CachedAnswers                         int

	// TLC's models. FlawedModels are designed to fail, and States are those of the others.
	SoundModels, FlawedModels, States int
	CachedModels                      int
	Bounds                            Bounds

	// A simulated or a real run.
	Nodes, Steps, Crashes, Partitions int
	Operations                        int // all of which are linearizable
	PorcupineFound                    int // operations for which Porcupine has found an order by itself
	PorcupineConfirmed                int // operations for which it has only confirmed the order of the log
	Events, TLCEvents                 int // events that the Go validator and TLC have checked

	// The probes of progress.
	EndedCalls, BoundedCalls, BlockedCalls int
}

// Bounds are the largest limits among the models of the protocol.
type Bounds struct{ Nodes, Ballots, Slots, Crashes int }

// Total adds up figures. Of their bounds, it takes the last that are set.
func Total(all []Figures) (total Figures) {
	sums := reflect.ValueOf(&total).Elem()
	for _, f := range all {
		total.Bounds = cmp.Or(f.Bounds, total.Bounds)
		for i := range sums.NumField() {
			if sum := sums.Field(i); sum.CanInt() {
				sum.SetInt(sum.Int() + reflect.ValueOf(f).Field(i).Int())
			}
		}
	}
	return total
}

// Report passes figures to make check. It does nothing in a program that make check has not
// started. An error is only printed, because the summary refuses a part without its figures.
func Report(f Figures) {
	path := os.Getenv(FileVariable)
	if path == "" {
		return
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err == nil {
		err = errors.Join(json.NewEncoder(file).Encode(f), file.Close())
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "cannot report the figures for the summary: %v\n", err)
	}
}

// Read returns what [Report] has appended to a file.
func Read(r io.Reader) (all []Figures, err error) {
	for d := json.NewDecoder(r); ; {
		var f Figures
		if err := d.Decode(&f); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, fmt.Errorf("invalid figures for the summary: %w", err)
		}
		all = append(all, f)
	}
}
