package command

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/bank"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

func callCommand() *cli.Command {
	return &cli.Command{
		Name:      "call",
		Usage:     "execute operations in order on a simulated cluster, and print the outputs",
		ArgsUsage: "OPERATION…",
		Description: `The bank's operations look like 'transfer alice bob 5', 'get-balance alice' and 'deposit alice 5
SIGNATURE', which 'cluster sign' prints. The accounts alice, bob, carol, dave, erin, frank, grace
and heidi start with 100 each.

With --machine kv, the operations look like 'put x 1', 'get x', 'cas x 1 2' and 'delete x'.`,
		Flags: simulatorFlags(),
		Action: action(func(_ context.Context, c *cli.Command) error {
			w, err := workload.New(c.String("machine"))
			if err != nil {
				return err
			}
			if w.Machine == bankMachine {
				w.NewMachine = withSerials(w.NewMachine)
			}
			var operations []string
			for _, operation := range c.Args().Slice() {
				operations = append(operations, normalizeSpace(operation))
			}
			if err := validateOperations(w, operations); err != nil {
				return err
			}
			faults, err := sim.ParseFaults(c.String("faults"))
			if err != nil {
				return err
			}
			return call(c.Root().Writer, w, operations, sim.Options{
				Nodes: c.Int("nodes"), Clients: 1, Operations: len(operations), Faults: faults,
				NewMachine: w.NewMachine}, c.Uint64("seed"))
		}),
	}
}

// withSerials upgrades the simulated bank, so that it takes the deposits of "cluster sign".
func withSerials(newBank func() paxos.Machine) func() paxos.Machine {
	return func() paxos.Machine {
		b := newBank().(*bank.Bank)
		bank.Upgradable{Bank: b}.Begin(2)
		return b
	}
}

// call simulates a cluster in which one client invokes the operations, and prints the outputs.
func call(out io.Writer, w workload.Workload, operations []string, o sim.Options, seed uint64) error {
	if w.Read == "" {
		w.Read, o.NewMachine = probeInput, func() paxos.Machine { return probedMachine{w.NewMachine()} }
	}
	p := &callPrinter{out: out, inputs: map[requestID]string{}}
	o.Next = func(_ sim.Chooser, client int) string {
		if client > 0 || p.issued == len(operations) {
			return w.Read // The simulator ends with one probe at each node.
		}
		p.pending = operations[p.issued]
		p.issued++
		return p.pending
	}
	o.Observer = p
	result, err := sim.Run(o, sim.Seeded(seed))
	if err != nil {
		return err
	}
	if result.Violation != nil {
		fmt.Fprintln(out, result.Violation)
		return errBroken
	}
	if p.issued < len(operations) {
		return fmt.Errorf("with faults %q only %d of %d operations started within 30 minutes of virtual time",
			o.Faults, p.issued, len(operations))
	}
	return nil
}

// A probedMachine adds a harmless operation to a state machine that is not known to have one.
type probedMachine struct{ paxos.Machine }

const probeInput = "\tprobe" // normalizeSpace keeps users from sending it

func (m probedMachine) Apply(input string) string {
	if input == probeInput {
		return "ok"
	}
	return m.Machine.Apply(input)
}

// A callPrinter prints the outputs of the user's operations. It ignores the final probes, which may
// start before the last output arrives.
type callPrinter struct {
	out     io.Writer
	issued  int    // number of operations passed to the client
	pending string // the operation that the client is about to call
	inputs  map[requestID]string
}

type requestID struct {
	client paxos.ClientID
	seq    uint64
}

func (p *callPrinter) Call(_ time.Duration, _ paxos.Address, client paxos.ClientID, seq uint64, _ string) {
	if p.pending != "" {
		p.inputs[requestID{client, seq}] = p.pending
		p.pending = ""
	}
}

func (p *callPrinter) Return(at time.Duration, node paxos.Address, answer paxos.Answer) {
	if input, ok := p.inputs[requestID{answer.ClientID, answer.Seq}]; ok {
		fmt.Fprintf(p.out, "%8.3f s  %v  slot %-4d %s  →  %s\n", at.Seconds(), node, answer.Slot, input, answer.Output)
	}
}

func (p *callPrinter) Abandon(at time.Duration, client paxos.ClientID, seq uint64) {
	if input, ok := p.inputs[requestID{client, seq}]; ok {
		fmt.Fprintf(p.out, "%8.3f s  given up        %s  →  unknown\n", at.Seconds(), input)
	}
}

func (*callPrinter) Retry(time.Duration, paxos.Address, paxos.ClientID, uint64) {}
func (*callPrinter) Decided(time.Duration, paxos.Slot, paxos.Proposal)          {}
func (*callPrinter) Note(time.Duration, paxos.Address, string, string)          {}
