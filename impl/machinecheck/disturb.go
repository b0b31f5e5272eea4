package machinecheck

import (
	"errors"
	"slices"
	"strings"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// This file runs two instances of a state machine side by side, and disturbs one of them.
//
// A disturbance is something that happens to only some nodes of a real cluster, and so must make no
// difference: an extra query, a restore from a snapshot, or freezing the state to write it in the
// background. Both machines get the same commands. The subject also gets the disturbances, and the
// control gets none. If their outputs or snapshots then differ, the last disturbance names the
// broken rule. The first half of the file inserts disturbances into a list of steps, and the second
// half runs such a list.

// closedMachine returns a machine that is already closed. Its type tells which optional methods the
// user's machine has.
func (s *session) closedMachine() (m paxos.Machine) {
	s.run(func(t *trial) { m = t.create().Machine })
	return m
}

// stride is the number of steps between disturbances whose effects need some steps to show.
const stride = 11

// disturb returns the steps as they are, and then with each kind of disturbance.
func (s *session) disturb(steps []Step) [][]Step {
	m := s.closedMachine()
	all := [][]Step{steps, withExtraReads(steps), slices.Concat([]Step{{Kind: skipSnapshots}}, steps),
		every(1, steps, Restore), WithRestores(steps)}
	_, streams := m.(streamRestorer)
	if streams {
		all = append(all, every(1, steps, restoreFrom))
	}
	// Reused says that Restore is also called on a machine that is in use.
	if s.Reused {
		all = append(all, withLags(steps, catchUp), every(stride, steps, rewind))
	}
	if s.Reused && streams {
		all = append(all, withLags(steps, catchUpFrom))
	}
	if freezerOf(m) != "" {
		all = append(all, every(1, steps, freeze), every(stride, steps, freeze))
	}
	return all
}

// every inserts a disturbance before every nth step, and at the end.
func every(n int, steps []Step, kind Kind) (disturbed []Step) {
	for part := range slices.Chunk(steps, n) {
		disturbed = append(append(disturbed, Step{Kind: kind}), part...)
	}
	return append(disturbed, Step{Kind: kind})
}

// WithRestores returns the steps with a Restore after every few.
func WithRestores(steps []Step) []Step { return every(stride, steps, Restore) }

// ThenRestore returns the steps, a Restore, and the last few steps again.
func ThenRestore(steps []Step) []Step {
	return slices.Concat(steps, []Step{{Kind: Restore}}, steps[max(0, len(steps)-stride):])
}

// withLags makes the subject miss the second half of every few steps, and then catch up by a step
// of the kind end. The queries around each gap find a cache that Restore has kept.
func withLags(steps []Step, end Kind) (disturbed []Step) {
	for part := range slices.Chunk(steps, stride) {
		queries := slices.DeleteFunc(slices.Clone(part), func(s Step) bool { return s.Kind != Read })
		half := len(part) / 2
		disturbed = append(disturbed,
			slices.Concat(part[:half], queries, []Step{{Kind: pause}}, part[half:], []Step{{Kind: end}}, queries)...)
	}
	return disturbed
}

// withExtraReads asks each query before each of the commands that lead up to it. A cache then has the
// oldest response that no command has invalidated.
func withExtraReads(steps []Step) (disturbed []Step) {
	for i, step := range steps {
		for _, later := range steps[i:min(i+stride, len(steps))] {
			if later.Kind == Read && step.Kind != Read {
				disturbed = append(disturbed, Step{Kind: extraRead, Input: later.Input})
			}
		}
		disturbed = append(disturbed, step)
	}
	return disturbed
}

// A pair is two machines that must stay equal, although the subject is disturbed.
type pair struct {
	*trial           // makes and records the calls; its views are the subject's frozen states
	control, subject *machine

	state, firstState string // the control's snapshot now, and when its version began
	suspect           *rule  // the rule that the last disturbance tests
	paused            bool   // the subject misses the steps, until it catches up
	skipsSnapshots    bool   // only the subject's last state is compared
}

// sideBySide runs the steps on a pair, and returns the first broken rule, or nil.
func (s *session) sideBySide(steps []Step) *Violation {
	return s.run(func(t *trial) {
		p := &pair{trial: t, control: t.start(), subject: t.start()}
		p.state = t.snapshot(p.control)
		p.firstState = p.state
		for _, step := range steps {
			switch {
			case !p.control.supports(step): // the machine has no Read, or no further version
			case !step.isDisturbance():
				p.stepBoth(step)
			default:
				p.disturbSubject(step)
			}
		}
		if p.suspect != nil && !p.paused {
			p.compareStates(*p.suspect)
		}
		p.checkFrozen(0) // all that remain
	})
}

func (p *pair) stepBoth(step Step) {
	want := p.step(p.control, step)
	if step.Kind != Read {
		p.state = p.snapshot(p.control)
	}
	p.last().State = p.state
	if step.Kind == Upgrade {
		p.firstState = p.state
	}
	if p.paused {
		return
	}

	r := deterministic(step.method())
	if p.suspect != nil {
		r = *p.suspect
	}
	if got := p.execute(p.subject, step); got != want {
		p.report.WrongResponse, p.report.Want = true, want
		p.expect(r, "outputs", want, got)
	}
	if step.Kind != Read && !p.skipsSnapshots {
		p.compareStates(r)
	}
}

func (p *pair) compareStates(r rule) { p.expectState(r, p.subject, p.state, p.snapshot(p.subject)) }

func (p *pair) disturbSubject(step Step) {
	step.State = p.state
	p.record(step)
	switch step.Kind {
	case extraRead:
		p.suspect = &forgottenRead
		p.execute(p.subject, step)
	case skipSnapshots:
		p.suspect, p.skipsSnapshots = &pureSnapshot, true
	case Restore, restoreFrom:
		p.close(p.subject)
		p.subject = p.restored(step.Kind, p.control.version, p.state)
		p.suspect = new(completeSnapshot(p.method))
		p.compareStates(*p.suspect)
	case pause:
		p.paused = true
	case rewind: // back to an earlier state, and forward again
		p.replaceState(Restore, p.firstState)
		p.replaceState(Restore, p.state)
	case catchUp:
		p.replaceState(Restore, p.state)
	case catchUpFrom: // like catchUp, but from a reader
		p.replaceState(restoreFrom, p.state)
	case freeze:
		p.suspect = new(pureFreeze(p.report.freezer))
		p.checkFrozen(openViews - 1)
		p.freezeSubject()
	}
}

func (p *pair) freezeSubject() {
	p.calling(p.report.freezer, "")
	if view := batch.Freeze(p.subject.Machine); view != nil {
		p.views = append(p.views, frozen{view, p.state})
	}
}

func (p *pair) replaceState(kind Kind, snapshot string) {
	p.restore(p.subject, kind, p.control.version, snapshot)
	p.suspect, p.paused = new(replacedState(p.method)), false
	p.expectState(*p.suspect, p.subject, snapshot, p.snapshot(p.subject))
}

// openViews is how many frozen states a member may need at once: for a checkpoint, a comparison and
// a backup.
const openViews = 3

// A frozen is a state that was captured for writing in the background, and the snapshot that it
// must write.
type frozen struct {
	batch.View
	want string
}

// checkFrozen checks and closes the oldest frozen states, until only the given number remain.
func (p *pair) checkFrozen(remaining int) {
	for len(p.views) > remaining {
		f, r := p.views[0], frozenState(p.report.freezer)
		p.views = p.views[1:]
		p.calling("the result of "+p.report.freezer, "")
		var first, second strings.Builder
		if err := errors.Join(f.WriteSnapshot(&first), f.WriteSnapshot(&second), f.Close()); err != nil {
			reason, _, _ := strings.Cut(err.Error(), "\n")
			p.fail(r, "error: "+reason)
		}
		p.expect(r, "snapshots", f.want, first.String())
		p.expect(r, "snapshots of a second write", f.want, second.String())
	}
}
