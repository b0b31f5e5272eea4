package vectors

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	tlcscenarios "multipaxos/checker/tracetlc/testdata"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	paxosscenarios "multipaxos/impl/paxos/testdata"
	"multipaxos/impl/scenario"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
)

// A source is a run of the code.
type source struct {
	name string
	play func(*follower) error
}

// ownScenarios has one scenario for each classic bug, and the rare steps that other sources miss.
//
//go:embed scenarios
var ownScenarios embed.FS

func scenarios() (all []source) {
	add := func(files fs.FS, pattern, prefix string) {
		paths, _ := fs.Glob(files, pattern) // the pattern is valid
		for _, file := range paths {
			all = append(all, source{prefix + strings.TrimSuffix(path.Base(file), ".txt"), func(f *follower) error {
				text, err := fs.ReadFile(files, file)
				if err != nil {
					return err
				}
				return playScenario(f, string(text))
			}})
		}
	}
	add(ownScenarios, "scenarios/classic/*.txt", "")
	add(paxosscenarios.Scenarios, "*.txt", "paxos-")
	add(tlcscenarios.Scenarios, "*.txt", "tracetlc-")
	add(ownScenarios, "scenarios/rare/*.txt", "")
	return append(all, source{"long-gap", func(f *follower) error { return playScenario(f, longGap()) }})
}

func longGap() string {
	var b strings.Builder
	b.WriteString("# A gap is longer than one step fills, and a Welcome is cut short by several decisions.\n\n")
	b.WriteString("cluster 3\nbootstrap\n")
	const batch = paxos.CatchupBatch
	for client := 1; client <= batch+7; client++ {
		fmt.Fprintf(&b, "invoke N2 c%d#1 \"add x 1\"\n", client)
	}
	for _, slot := range []int{2, 3, 4, 5, batch + 1, batch + 2, batch + 3, batch + 4} {
		for _, kind := range []string{"Propose", "Accept", "Accepted", "Decision"} {
			fmt.Fprintf(&b, "deliver %s slot=%d\n", kind, slot)
		}
	}
	fmt.Fprintf(&b, "deliver Propose slot=%d\n", batch+8)
	b.WriteString("fire N1 GapTimeout\nwipe N3\nstart N3\ndeliver Join\ndeliver Welcome\nleave all\n----\n")
	return b.String()
}

// playScenario plays a scenario up to its first command that invents a message or a state.
func playScenario(f *follower, text string) error {
	var world scenario.World
	f.newMachine, f.branchEvery = world.NewMachine, 1
	world.Observe(f)
	lines := strings.Split(text, "\n")
	for i := 0; i < len(lines) && f.err == nil; i++ {
		switch line := strings.TrimSpace(lines[i]); {
		case line == "" || line[0] == '#':
			fmt.Fprintln(&f.log, line)
		case line == "----":
			i, f.err = scenario.SkipOutput(lines, i)
		case strings.Contains(line, "inject ") || strings.Contains(line, "bootstrap clean"):
			return nil
		default:
			fmt.Fprintln(&f.log, line)
			if err := world.Command(line); err != nil {
				// A changed protocol may not do what the scenario expects. Its steps still count.
				fmt.Fprintln(&f.log, "# This line fails:", err)
			}
		}
	}
	return f.err
}

// simulations returns short runs, so that states stay small. Most have a fixed membership, because
// nearly all steps after a change belong to the last stage.
func simulations() (all []source) {
	add := func(kind string, seed uint64, run func(io.Writer) (*runs.Outcome, error)) {
		all = append(all, source{fmt.Sprint(kind, "-", seed), func(f *follower) error { return simulate(f, run) }})
	}
	for seed := uint64(1); seed <= 12; seed++ {
		s := runs.Run{Source: runs.FromSeed, Machine: "kv", Nodes: 3 + int(seed-1)%3, Clients: 3, Operations: 16, Seed: seed,
			Checkpoint: 4}
		faults := "loss=0.15,duplicate=0.1,straggle=0.2,partition,oneway,crash,elsewhere,abandon,loopback"
		if seed > 6 {
			s.Operations, s.Reads, s.Checkpoint, s.Window, s.Sessions = 40, true, 2, 1, 1+int(seed)%2
		}
		if seed > 9 {
			faults += ",wipe,members,return,learners"
		}
		add("run", seed, func(w io.Writer) (_ *runs.Outcome, err error) {
			if s.Faults, err = sim.ParseFaults(faults); err != nil {
				return nil, err
			}
			return s.Do(w)
		})
	}

	for seed := range uint64(8) {
		walk := episode.Walk{Seed: seed, Adapt: func(s runs.Run) runs.Run {
			s.Joiners, s.Checkpoint, s.Window, s.Alpha, s.Sessions = 0, 1, 1, 4, 1
			s.Reads, s.AskAhead, s.CatchupWindow = true, true, 0
			if seed >= 4 {
				s.Window, s.Sessions, s.Reads = 8, 0, false
			}
			return episode.Resize(s, 3)
		}}
		add("walk", seed, func(w io.Writer) (*runs.Outcome, error) {
			o, err := walk.AsRun().Do(nil)
			if err != nil {
				return nil, err
			}
			return o.Do(w)
		})
	}
	return all
}

// simulate follows the first events of a simulated run.
func simulate(f *follower, run func(traceTo io.Writer) (*runs.Outcome, error)) error {
	const maxEvents = 2000
	var text bytes.Buffer
	o, err := run(&text)
	if err != nil {
		return err
	}
	w, err := workload.New(o.Machine)
	if err != nil {
		return err
	}
	r, err := trace.Read(&text, f.name)
	if err != nil {
		return err
	}

	f.newMachine, f.branchEvery = w.NewMachine, 8
	f.Begin(r.Header())
	for {
		e, err := r.Next()
		if err != nil || f.err != nil || e.Action == trace.End || e.Seq > maxEvents {
			return cmp.Or(f.err, err)
		}
		f.Event(&e, nil)
	}
}
