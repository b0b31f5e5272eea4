package oracle

import (
	"errors"
	"strings"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/member"
)

// rescues checks that a member which cannot start again does not throw its state away when it is
// closed, and that no other member pays for that.
type rescues struct {
	*Backups
	states *sameState
}

func newRescues(backups *Backups, states *sameState) {
	backups.world.On.Closed.Do(rescues{backups, states}.check)
}

func isRescue(name string) bool { return strings.HasPrefix(name, "rescue-") }

func (o rescues) check(c env.Closing) {
	n, d := c.Node, c.Node.Disk
	if c.HasStore || n.Foreign || n.Replica() == nil {
		return
	}
	var saved string // the file that the error names
	for name := range d.Sizes {
		if isRescue(name) && c.First != nil && strings.Contains(c.First.Error(), name) {
			saved = name
		}
	}

	damage := damageOf(d)
	switch {
	case damage == nil && c.First != nil && c.Failures == 0 && !c.MayStop:
		o.violate(clauseRescue, "Close of %v fails although its directory opens: %v", n, c.First)
	case damage != nil && c.First == nil:
		o.violate(clauseRescue, "Close of %v succeeds, although the next start fails: %v", n, damage)
	case saved != "":
		o.checkState(n, d.Text(saved))
	case damage != nil && !d.Erased && c.Failures == 0 && !c.Status.Quarantined && !hasFailedMachine(c):
		o.violate(clauseRescue, "%v cannot start again, and has not saved its state: %v", n, c.First)
	}
}

// hasFailedMachine reports whether the member has stopped for another reason than its disk.
func hasFailedMachine(c env.Closing) bool {
	return c.Before != nil && !errors.Is(c.Before, member.ErrDisk)
}

// damageOf returns why a node could not start on a directory, or nil.
func damageOf(d *env.Disk) error {
	if !d.Damaged {
		return nil
	}
	files := copyFiles(d)
	report, _ := disk.Inspect(files) // only for the identity; Open judges
	_, err := disk.Open(files, report.Identity)
	return err
}

func (o rescues) checkState(n *env.Node, text string) {
	witness := "the rescue of " + n.String()
	b := o.parse(text, clauseRescue, witness)
	if b == nil || b.State.Diverged {
		return
	}
	o.history.commit(b.State, clauseRescue, witness)
	if want := o.states.slots[n.Replica().Slot].count; b.State.Count < want {
		o.violate(clauseRescue, "%s has %d commands, but the member had executed %d", witness, b.State.Count, want)
	}
}
