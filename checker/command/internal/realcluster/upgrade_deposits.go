package realcluster

// These steps of a rolling upgrade check the bank's change from format 1, whose deposits can be
// repeated, to format 2.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"multipaxos/impl/bank"
	"multipaxos/impl/member"
)

// payee is an account that the clients do not use, so their history needs no deposits to it.
const payee = "dave"

// commandOf runs a command of the old or the new binary, and returns its output.
func (u *upgrade) commandOf(binary, command string, args ...string) (string, error) {
	c := Cluster{Dir: u.Dir, Program: binary}
	output, err := c.Command(u.ctx, append([]string{command, "--timeout", waitTimeout.String()}, args...)...)
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", binary, command, err)
	}
	return output, nil
}

// depositWith runs "cluster deposit", which must pay exactly once.
func (u *upgrade) depositWith(binary string) error {
	output, err := u.commandOf(binary, "deposit", payee, "1")
	if err != nil {
		return err
	}
	u.paid++
	u.load.record(func(time.Duration) { u.load.deposited++ })
	if want := fmt.Sprintln(payee, u.paid); output != want {
		return fmt.Errorf("%s deposit: got %q, want %q", binary, output, want)
	}
	return nil
}

func (u *upgrade) expectOutput(input, want string) error {
	output, err := u.commandOf(u.newBinary, "execute", input)
	if err == nil && output != want+"\n" {
		err = fmt.Errorf("%s: got %q, want %q", input, output, want)
	}
	return err
}

// depositDuringUpgrade deposits with both binaries. No node may pay a deposit with a serial yet,
// and the bank's upgrade must wait for the last old node.
func (u *upgrade) depositDuringUpgrade() error {
	if err := errors.Join(u.depositWith(u.Program), u.depositWith(u.newBinary)); err != nil {
		return err
	}
	u.printf("Each binary has paid a deposit, and %s has %d.", payee, u.paid)
	if u.load.initial.RequiresSerials() { // The old binary has serials too.
		return nil
	}
	if err := u.expectOutput(bank.Deposit(u.load.teller, payee, 1), "error bad-signature"); err != nil {
		return err
	}
	if !slices.ContainsFunc(u.Nodes, func(n *Node) bool { return !u.isNew(n) }) {
		return nil
	}
	output, err := u.commandOf(u.newBinary, "upgrade")
	if err == nil || !strings.Contains(err.Error(), member.ErrNoUpgrade.Error()) {
		return errors.Join(fmt.Errorf("cluster upgrade was not refused beside an old node: %q", output), err)
	}
	return nil
}

// upgradeBank restarts the stopped nodes and runs "cluster upgrade". They record no journals,
// because a history cannot express a change of version.
func (u *upgrade) upgradeBank() error {
	u.announce("The nodes restart, and the bank is upgraded. From then on it pays each deposit at most once.")
	for _, n := range u.Nodes {
		if err := n.Start("--trace", ""); err != nil {
			return err
		}
	}
	defer u.Stop(syscall.SIGTERM)
	if err := u.compareStates(); err != nil {
		return err
	}

	output, err := u.commandOf(u.newBinary, "upgrade")
	if err != nil {
		return err
	}
	u.printf("$ cluster upgrade\n%s", output)
	once, repeatable := bank.Deposit(u.load.teller, payee, 1), bank.DepositWithoutSerial(u.load.teller, payee, 1)
	return inOrder(
		func() error { return u.depositWith(u.newBinary) },
		func() error { return u.expectOutput(once, fmt.Sprint("ok ", u.paid+1)) },
		func() error { return u.expectOutput(once, "refused already-paid") },
		func() error { return u.expectOutput(repeatable, "refused no-serial") },
		u.compareStates)
}

// compareStates requires the same state at each node, byte for byte. No client may be running.
func (u *upgrade) compareStates() error {
	if err := u.await(u.ctx, "the nodes to converge", converged); err != nil {
		return err
	}
	var first string
	for i, n := range u.Nodes {
		state, err := u.commandOf(u.newBinary, "backup", "--local", n.Name, "--to", "-")
		switch {
		case err != nil:
			return err
		case i == 0:
			first = state
		case state != first:
			return fmt.Errorf("%s and %s have different states", u.Nodes[0].Name, n.Name)
		}
	}
	u.printf("All %d nodes have the same state.", len(u.Nodes))
	return nil
}
