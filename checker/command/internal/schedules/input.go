package schedules

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"multipaxos/checker/command/internal/console"
	"multipaxos/checker/command/internal/filekind"
	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/fuzzinput"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/trace"
	"multipaxos/internal/text/textfile"
)

// This file replays an input of the fuzzer, which Go has saved or a user has typed.

// FuzzInput runs the input in a file. The file is one of Go's, or has only a typed schedule.
func (p Replay) FuzzInput(ctx context.Context, path string) error {
	target := filekind.FuzzTarget(path)
	if target == "" {
		text, err := textfile.Read(path)
		if err != nil {
			return err
		}
		return p.Typed(ctx, path, text)
	}
	input, err := runs.ReadInput(path)
	if err != nil {
		return err
	}
	return p.input(ctx, path, target, input)
}

// Typed runs a schedule such as "MOVES3b00 b 1c .". name is the argument that has given it.
func (p Replay) Typed(ctx context.Context, name, schedule string) error {
	return p.input(ctx, name, "FuzzSchedule", []byte(strings.Join(strings.Fields(schedule), " ")))
}

// input runs an input of a fuzz target, up to the first of its runs that fails.
func (p Replay) input(ctx context.Context, name, target string, input []byte) error {
	list, err := fuzzinput.DecodeFor(target, input)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	var played []episode.Played
	if moves, err := fuzzinput.ParseSchedule(input); err == nil && target == "FuzzSchedule" {
		moves.Narrate = func(p episode.Played) { played = append(played, p) }
		list = []runs.Run{moves.AsRun()}
	}

	var r runs.Run
	var verdict error
	for i := 0; i < len(list) && verdict == nil; i++ {
		o, err := list[i].Do(nil)
		if err != nil {
			return err
		}
		kind := fuzzinput.Describe(target, input)
		if len(list) > 1 {
			kind += fmt.Sprintf(", in run %d of %d", i+1, len(list))
		}
		console.Printf("# %s is, for %s, %s\n", name, target, kind)
		r, verdict = p.reportFuzzRun(ctx, o, played)
	}
	if verdict != nil && !errors.Is(verdict, console.ErrViolated) {
		return verdict
	}
	return p.Notes.KeepVerdict(verdict, p.writeFiles(r, name))
}

// reportFuzzRun reports one run of an input, with what became of its moves. Most walks skip their
// last calls, so a run that has passed is repeated: the verdict must be that of the files.
func (p Replay) reportFuzzRun(ctx context.Context, o *runs.Outcome, moves []episode.Played) (runs.Run, error) {
	r, err := o.Recorded()
	if err == nil && o.Failure() == "" {
		o, err = r.Do(nil)
	}
	if err != nil {
		return r, err
	}
	for _, move := range moves {
		if p.Explain || move.Result.Effect == episode.Refused || move.Result.Effect == episode.NotPlayed {
			console.Printf("# %v\n", move)
		}
	}
	if p.Explain {
		var drawn trace.Options
		if len(moves) > 0 && !p.Walk {
			p.Explain = false // the moves say more than their acts
			if last := moves[len(moves)-1]; last.Move != episode.NoWalk {
				drawn.ToSeq = last.After
			}
		}
		if err := printLadder(r, drawn); err != nil {
			return r, err
		}
		if drawn.ToSeq != 0 {
			console.Println("# --walk prints the rest of the run")
		}
	}
	return r, p.report(ctx, r, o)
}

// printLadder draws a run as a sequence diagram.
func printLadder(r runs.Run, drawn trace.Options) error {
	var text bytes.Buffer
	if _, err := r.Do(&text); err != nil {
		return err
	}
	events, err := trace.Read(&text, "trace.ndjson")
	if err != nil {
		return err
	}
	return trace.Ladder(console.Stdout, events, drawn)
}
