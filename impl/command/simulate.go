package command

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
	"multipaxos/impl/workload"
	"multipaxos/internal/cli/flags"
)

func simulatorFlags(more ...cli.Flag) []cli.Flag {
	return append([]cli.Flag{
		machineFlag(),
		&flags.Int{Name: "nodes", Value: 3, Usage: "number of nodes"},
		&cli.StringFlag{Name: "faults", Value: "none", Usage: "none, all, or a list such as loss=0.05,crash,torn"},
		&flags.Uint64{Name: "seed", Value: 1, Usage: "seed of all random choices"},
	}, more...)
}

func simulateCommand() *cli.Command {
	return &cli.Command{
		Name:  "simulate",
		Usage: "simulate nodes, random clients and faults on a virtual clock, and write the trace",
		Flags: simulatorFlags(
			&flags.Int{Name: "clients", Value: 3, Usage: "number of clients"},
			&flags.Int{Name: "ops", Value: 20, Usage: "total number of operations"},
			&cli.StringFlag{Name: "trace", Usage: "write the trace to this file instead of standard output"}),
		Action: action(simulate),
	}
}

func simulate(_ context.Context, c *cli.Command) (err error) {
	w, err := workload.New(c.String("machine"))
	if err != nil {
		return err
	}
	if w.Next == nil {
		return fmt.Errorf("state machine %q has no workload: add one with workload.Register", w.Machine)
	}
	faults, err := sim.ParseFaults(c.String("faults"))
	if err != nil {
		return err
	}
	o := sim.Options{
		Nodes: c.Int("nodes"), Clients: c.Int("clients"), Operations: c.Int("ops"), Faults: faults,
		NewMachine: w.NewMachine, Next: w.Next,
	}
	if err := o.Validate(); err != nil {
		return err
	}
	out := bufio.NewWriter(c.Root().Writer)
	if path := c.String("trace"); path != "" {
		var file *os.File
		if file, err = os.Create(path); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		out = bufio.NewWriter(file)
	}
	seed := c.Uint64("seed")
	o.Trace = trace.NewRecorder(out, o.Header(seed, w.Machine, map[string]string{"faults": o.Faults.String()}))
	result, err := sim.Run(o, sim.Seeded(seed))
	if err != nil {
		return err
	}
	if err := cmp.Or(o.Trace.Close(), out.Flush()); err != nil {
		return err
	}
	fmt.Fprintf(c.Root().ErrWriter, "%d steps, %d slots, %d responses, %d elections in %.1f s of virtual time\n",
		result.Steps, result.Slots, result.Answered, result.Elections, result.Virtual.Seconds())
	if result.Violation != nil {
		fmt.Fprintln(c.Root().ErrWriter, result.Violation)
		return errBroken
	}
	return nil
}
