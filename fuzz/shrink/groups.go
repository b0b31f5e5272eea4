package shrink

import (
	"fmt"
	"slices"

	"multipaxos/impl/sim"
)

// This file removes related events from a script together, such as all heartbeats, the calls of one
// client, or the messages of one link. The events of a group lie far apart, so delta debugging,
// which removes neighbors, would have to find them one by one.

// removeGroups tries to remove all events of each group, and then half of them.
func (m *scriptMinimizer) removeGroups() {
	for again := true; again; {
		before := len(m.script)
		all, byEvent := groupEvents(m.script)
		for _, group := range all {
			for part := wholeGroup; part <= firstHalf && m.hasBudget(); part++ {
				left := withoutGroup(m.script, byEvent, group, part)
				if left != nil && m.tryScript(m.cluster, left) { // left is now m.script
					_, byEvent = groupEvents(m.script)
					break
				}
			}
		}
		again = len(m.script) < before*9/10
	}
}

// groupEvents lists the groups of events in the script, in the order of their first events. It also
// returns the groups of each event.
func groupEvents(script []event) (list []string, byEvent [][]string) {
	seen := map[string]bool{}
	for _, ev := range script {
		names := ev.groups()
		byEvent = append(byEvent, names)
		for _, group := range names {
			if !seen[group] {
				seen[group] = true
				list = append(list, group)
			}
		}
	}
	return list, byEvent
}

// A groupPart says which events of a group to remove.
type groupPart int

const (
	wholeGroup groupPart = iota
	secondHalf
	firstHalf
)

// withoutGroup returns the script without a part of a group, or nil if that is not worth a run.
func withoutGroup(script []event, byEvent [][]string, group string, part groupPart) []event {
	var members []int
	for i, names := range byEvent {
		if slices.Contains(names, group) {
			members = append(members, i)
		}
	}
	middle := len(members) / 2
	removed := [...][]int{wholeGroup: members, secondHalf: members[middle:], firstHalf: members[:middle]}[part]
	isHalfOfOne := part != wholeGroup && len(members) == 1
	if len(removed) == 0 || isHalfOfOne {
		return nil
	}
	left := make([]event, 0, len(script))
	for i, ev := range script {
		if len(removed) > 0 && removed[0] == i {
			removed = removed[1:]
		} else {
			left = append(left, ev)
		}
	}
	return left
}

// groups names the groups that ev belongs to, such as "all Accepts" or "all messages about slot 3".
// The shrinker tries to remove whole groups.
func (ev event) groups() []string {
	switch {
	case ev.isMessage():
		kind := fmt.Sprintf("%v %T", ev.Kind, ev.Envelope.Message)
		return []string{kind, fmt.Sprintf("%s %v", kind, ev.Envelope.From),
			fmt.Sprintf("%s %v-%v", kind, ev.Envelope.From, ev.Envelope.To), fmt.Sprintf("%v", ev.Envelope),
			fmt.Sprintf("slot %d", slotOf(ev.Envelope.Message))}
	case ev.Kind == sim.Fire:
		return []string{ev.Action, fmt.Sprintf("%s %v", ev.Action, ev.Node)}
	case ev.isOfClient():
		return []string{fmt.Sprintf("client %d", ev.Client), ev.Kind.String()}
	}
	return []string{ev.Kind.String(), fmt.Sprintf("%v %v", ev.Kind, ev.Node)}
}
