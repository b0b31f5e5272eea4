package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"

	"multipaxos/checker/internal/playback"
	"multipaxos/fuzz/zoo"
	"multipaxos/internal/text/progress"
)

var errNoSource = errors.New("mutants are built from source; run this in the project's root directory")

// A player plays scenarios, with or without a mutant.
type player func(playback.Request) (playback.Result, error)

func playHere(q playback.Request) (playback.Result, error) { return playback.Play(q), nil }

// mutantPlayer compiles a player of scenarios with a mutant, into dir.
func mutantPlayer(ctx context.Context, b zoo.Bug, dir string) (player, error) {
	if !isFile("go.mod") {
		return nil, errNoSource
	}
	var path string
	err := progress.During("compiling the protocol with bug "+b.ID, func() (err error) {
		path, err = b.Build(ctx, ".", dir, "./checker/internal/cmd/playmutant")
		return err
	})
	if err != nil {
		return nil, err
	}

	return func(q playback.Request) (result playback.Result, err error) {
		input, err := json.Marshal(q)
		if err != nil {
			return result, err
		}
		cmd := exec.CommandContext(ctx, path)
		cmd.Stdin, cmd.Stderr = bytes.NewReader(input), os.Stderr
		output, err := cmd.Output()
		if err != nil {
			return result, fmt.Errorf("playing with bug %s: %w", b.ID, cmp.Or(ctx.Err(), err))
		}
		err = json.Unmarshal(output, &result)
		return result, err
	}, nil
}

// mutantProgram is this program, built with all mutants. It is built on first use, and removed when
// the command ends.
var mutantProgram mutantBuild

type mutantBuild struct {
	dir     string
	program *zoo.Together
	players map[string]player // each has one mutant, and compiles much faster than program
}

func (p *mutantBuild) remove() error {
	dir := p.dir
	*p = mutantBuild{}
	return os.RemoveAll(dir)
}

// command returns a command that runs the program with one mutant.
func (p *mutantBuild) command(ctx context.Context, bug string, args ...string) (*exec.Cmd, error) {
	if _, err := zoo.Find(bug); err != nil {
		return nil, err
	}
	if err := p.build(ctx); err != nil {
		return nil, err
	}
	return p.program.Command(ctx, bug, args...)
}

// player returns a player of scenarios with a mutant, or without one if bug is empty.
func (p *mutantBuild) player(ctx context.Context, bug string) (player, error) {
	if bug == "" {
		return playHere, nil
	}
	if play := p.players[bug]; play != nil {
		return play, nil
	}
	b, err := zoo.Find(bug)
	if err != nil {
		return nil, err
	}
	if err := p.createDir(); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(p.dir, "player")
	if err != nil {
		return nil, err
	}
	if p.players == nil {
		p.players = map[string]player{}
	}
	p.players[bug], err = mutantPlayer(ctx, b, dir)
	return p.players[bug], err
}

func (p *mutantBuild) createDir() (err error) {
	if p.dir == "" {
		p.dir, err = os.MkdirTemp("", "planted")
	}
	return err
}

func (p *mutantBuild) build(ctx context.Context) (err error) {
	if p.program != nil {
		return nil
	}
	if !isFile("go.mod") {
		return errNoSource
	}
	if err = p.createDir(); err == nil {
		fmt.Fprintln(os.Stderr, "compiling the program with the injected bug; the first time takes a minute or two")
		err = progress.During("building the program with all mutants", func() (err error) {
			p.program, err = zoo.BuildTogether(ctx, ".", p.dir, "./checker/cmd/check")
			return err
		})
	}
	return err
}
