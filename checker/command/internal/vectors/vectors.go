// Package vectors writes test vectors for ports of the protocol, in the format that
// docs/verify/port.md describes.
//
// Scenarios and simulated runs of the code supply the inputs. The Go specification takes each step
// again, because it has what a trace lacks: the abstract state machine, and the steps that a node
// could have taken instead. The trace validator holds it to the code, and this package's tests hold
// the vectors to the TLA+ text.
//
// A changed handler needs no change here. For a new message or timer, see impl/paxos/README.md.
package vectors

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"os"

	"multipaxos/internal/system/atomicfile"
	"multipaxos/internal/system/ospath"
)

// version changes when a port's runner has to, and not with the protocol.
const format, version = "multipaxos-vectors", 1

// A Set has the vectors of all stages, and the runs behind them.
type Set struct {
	stages [len(stageNames)][]string // lines of JSON
	runs   map[string][]byte
}

// Generate returns all vectors, which are the same each time. It fails if the code departs from
// the Go specification.
func Generate() (*Set, error) { return newSet(scenarios(), simulations()) }

func newSet(groups ...[]source) (_ *Set, err error) {
	var set Set
	set.runs, err = generate(groups, func(s *step, line string) {
		lines := &set.stages[s.stage()]
		*lines = append(*lines, line)
	})
	return &set, err
}

// generate yields every distinct step, because small subsets miss classic bugs. Within a group, the
// steps that happened precede the branches, so that a port first fails at the step for which a
// scenario was written. The steps with large numbers come last, because they are harder to read.
// generate returns the log of each run.
func generate(groups [][]source, yield func(s *step, line string)) (map[string][]byte, error) {
	var fields []byte
	seen := map[[sha256.Size]byte]bool{}
	yieldIfNew := func(s *step) bool {
		fields = s.appendFields(fields[:0])
		key := sha256.Sum256(fields)
		if seen[key] {
			return false
		}
		seen[key] = true
		yield(s, fmt.Sprintf(`{"name":%q,%s}`, s.name, fields))
		return true
	}
	var toEnlarge []*step
	sampler := sampler{}
	add := func(steps []*step) {
		for _, s := range steps {
			if yieldIfNew(s) && sampler.takes(s) {
				toEnlarge = append(toEnlarge, s)
			}
		}
	}

	logs := map[string][]byte{}
	for _, sources := range groups {
		var branches []*step
		for _, s := range sources {
			f := &follower{name: s.name}
			if err := s.play(f); err != nil {
				return nil, fmt.Errorf("%s: %w", s.name, err)
			}
			logs[s.name] = f.log.Bytes()
			add(f.taken)
			branches = append(branches, f.branches...)
		}
		add(branches)
	}
	for _, s := range toEnlarge {
		if s := s.enlarged(); s != nil {
			yieldIfNew(s)
		}
	}
	return logs, nil
}

// MakeDirs creates the directories that Write needs.
func MakeDirs(dir string) error { return os.MkdirAll(ospath.Join(dir, "runs"), 0o755) }

// Write writes a file for each stage to dir, and one for each run to dir/runs. It lists the stages
// on report.
func (set *Set) Write(dir string, report io.Writer) error {
	if err := MakeDirs(dir); err != nil {
		return err
	}
	for name, log := range set.runs {
		if err := os.WriteFile(ospath.Join(dir, "runs", name+".txt"), log, 0o644); err != nil {
			return err
		}
	}

	for i, vectors := range set.stages {
		path := ospath.Join(dir, stageNames[i]+".ndjson")
		err := atomicfile.Write(path, 0o644, func(file io.Writer) error {
			w := bufio.NewWriterSize(file, 1<<16)
			fmt.Fprintf(w, `{"format":%q,"version":%d,"stage":%d,"vectors":%d}`+"\n",
				format, version, i+1, len(vectors))
			for _, line := range vectors {
				fmt.Fprintln(w, line)
			}
			return w.Flush()
		})
		if err != nil {
			return err
		}
		fmt.Fprintf(report, "%6d vectors in %s\n", len(vectors), path)
	}
	return nil
}
