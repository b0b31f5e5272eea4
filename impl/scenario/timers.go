package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// This file fires the timers of a scenario's nodes.
//
// A scenario has no clock. A timer that a node sets stays in Member.Alarms until a move such as
// "fire N3 Replica CatchupTimeout" selects it, by the name of its role or by its kind. So a
// scenario can fire timers in any order, whatever their durations.

// fire fires the pending timers of m that have all words. A last word such as nth=2 selects one of
// them.
func (w *World) fire(m *Member, words []string) error {
	words, nth, err := cutNth(words)
	if err != nil {
		return err
	}
	selected := selectNth(m.matchingTimers(words), nth)
	if len(selected) == 0 {
		return cmp.Or(w.checkTimer(m, words), failf("no timer matches; pending are %s", m.describeTimers()))
	}
	for _, timer := range selected {
		role, ok := m.roleName(timer.Role)
		if !ok {
			continue // its role has stopped since
		}
		if w.reportsMoves() {
			w.announceMove("fire %s", w.SelectTimer(m, timer))
		}
		i := slices.Index(m.Alarms, timer)
		m.Alarms = slices.Delete(m.Alarms, i, i+1)
		w.print("%v %s %v", m.Address, role, timer.Kind)
		if err := w.expire(m, timer); err != nil {
			return err
		}
	}
	return nil
}

// expire runs the step of a timer.
func (w *World) expire(m *Member, timer paxos.Timer) error {
	action, fired := trace.TimerAction(m.Node, timer)
	return w.step(m, &trace.Cause{Action: action, Timer: &fired}, func(out *paxos.Out) { m.Node.Fire(timer, out) })
}

// hasStoppedRole reports whether the role that set a timer has stopped, so that the timer has no
// effect.
func (m *Member) hasStoppedRole(t paxos.Timer) bool {
	return !slices.ContainsFunc(m.Node.Roles(), func(r paxos.Role) bool { return r.ID() == t.Role })
}

// matchingTimers returns the pending timers of m that have all words, in the role's name or as the
// kind.
func (m *Member) matchingTimers(words []string) (selected []paxos.Timer) {
	p := newPattern(words)
	for _, timer := range m.Alarms {
		if role, ok := m.roleName(timer.Role); ok && p.matches(role+" "+timer.Kind.String()) {
			selected = append(selected, timer)
		}
	}
	return selected
}

// checkTimer returns an error if no timer of m can have all words.
func (w *World) checkTimer(m *Member, words []string) error {
	return w.checkPattern(vocabulary{noun: "timer", forms: m.timerForms()}, newPattern(words))
}

// describeTimers lists the pending timers of m.
func (m *Member) describeTimers() string {
	var all []string
	for _, timer := range m.matchingTimers(nil) {
		role, _ := m.roleName(timer.Role)
		all = append(all, fmt.Sprintf("%s %v", role, timer.Kind))
	}
	return strings.Join(all, ", ")
}

// roleName returns the name of one of m's roles.
func (m *Member) roleName(id paxos.RoleID) (string, bool) {
	for _, r := range m.Node.Roles() {
		if r.ID() == id {
			return roleName(r), true
		}
	}
	return "", false
}
