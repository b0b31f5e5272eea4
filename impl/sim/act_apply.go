package sim

import (
	"time"

	"multipaxos/impl/paxos"
)

// This file carries out the acts of a Scheduler; act.go lists their kinds. An act triggers a
// pending event or injects a fault. Its two arguments are plain bytes, so that a fuzzer can
// mutate them, and each case below begins by decoding them. The rank of an event is its position by
// due time. An act that is impossible triggers the earliest event instead, so every list of acts is
// a valid schedule.

// runNextAct carries out the next act of the Scheduler.
func (w *world) runNextAct() {
	a, hasAct := w.Scheduler.Next(View{w})
	w.acts++
	w.schedule.impossible = false
	switch {
	case w.verdict.halted: // the Scheduler has stopped the run
	case !hasAct && w.Probe != nil:
		w.runFinalProbe()
	case !hasAct:
		w.endSchedule()
	case a == Act{}:
		w.triggerEarliest()
	default:
		w.applyAct(a)
	}
	w.schedule.pruned = false // the act may have made events obsolete
}

// triggerEarliest triggers the earliest pending event.
func (w *world) triggerEarliest() {
	w.schedule.pruneFront()
	w.trigger(0)
}

// trigger triggers the pending event of rank i.
func (w *world) trigger(i int) {
	if w.queue.len() == 0 {
		w.failUnfinished("Liveness", "although no event is pending")
		return
	}
	at, e := w.queue.take(i)
	w.now = max(w.now, at)
	w.handle(&e)
	w.schedule.stepCrash = stepCrash{}
}

// applyAct carries out an act other than the zero Act.
func (w *world) applyAct(a Act) {
	i, hasTarget := w.schedule.target(a)
	triggers := a.Kind.Happens() || a.Kind == Restart
	switch {
	case a.Kind == promote && w.queue.len() > 0:
		rank := int(a.Which)<<8 | int(a.How)
		w.queue.moveToFront(rank % w.queue.len())
	case a.Kind == CrashBeforeWrites || a.Kind == CrashAfterWrites:
		w.schedule.stepCrash = stepCrash{kind: a.Kind, sent: int(a.How)} // for crashWithinStep
		crashes := w.stats.Crashes
		w.trigger(i)
		w.schedule.impossible = w.stats.Crashes == crashes // the event caused no step
	case hasTarget && triggers:
		w.trigger(i)
	case hasTarget: // Drop, Duplicate or Delay
		w.schedule.injectMessageFault(a, i)
	case !w.injectFault(a):
		w.schedule.impossible = true
		w.triggerEarliest()
	}
}

// injectFault injects a fault, and reports whether that was possible.
func (w *world) injectFault(a Act) bool {
	const downtimeUnit = 50 * time.Millisecond
	switch a.Kind {
	case Partition:
		isolated := paxos.Addresses(a.Which) << 1 // the lowest bit of Which is N1
		return w.partition(isolated, direction(a.How)%directions)
	case Mend:
		w.healPartitions()
	case Kill:
		n := w.nodes.pick(a.Which, func(n *node) bool { return n.up })
		if n == nil {
			return false
		}
		w.extraDowntime = time.Duration(a.How) * downtimeUnit
		w.kill(n, "between steps")
	case Wipe:
		n := w.nodes.pick(a.Which, w.membership.mayWipe)
		if n == nil {
			return false
		}
		w.extraDowntime = time.Duration(a.How) * downtimeUnit
		w.wipe(n)
	case Return:
		n := w.nodes.pick(a.Which, w.membership.maySwapDisk)
		if n == nil {
			return false
		}
		earlierDisk := int(a.How) % len(n.shelved)
		w.swapDisk(n, earlierDisk)
	case Skew:
		n := w.nodes.nth(int(a.Which))
		thousandths := 800 + time.Duration(a.How)*400/255 // from 800 to 1200
		w.skew(n, thousandths)
	case Retry, Abandon:
		return w.retryOrAbandon(a)
	case Campaign:
		return w.campaign(w.nodes.nth(int(a.Which)))
	case Remove:
		removed, proposer := w.nodes.nth(int(a.Which)), w.nodes.nth(int(a.How))
		if !(View{w}).MayRemove(removed.address, proposer.address) {
			return false
		}
		w.remove(removed, proposer)
	default:
		return false
	}
	return true
}

// retryOrAbandon makes a waiting client ask another node, or give up.
func (w *world) retryOrAbandon(a Act) bool {
	waiting := w.clients.withOpenCall()
	if len(waiting) == 0 {
		return false
	}
	c := waiting[int(a.Which)%len(waiting)]
	if a.Kind == Abandon {
		w.clients.giveUp(c)
		w.clients.wakeAfter(c, 0)
		return true
	}
	nextNode := w.nodes.nth(int(a.How))
	w.clients.redirect(c, nextNode)
	w.invoke(c)
	return true
}

// endSchedule ends the schedule and its faults. Clients have the time HealBound to finish their
// operations.
func (w *world) endSchedule() {
	w.phase, w.scheduleEnd = draining, w.lastEvent()
	w.Limit = min(w.Limit, w.now+w.healBound())
	w.healPartitions()
	for _, n := range w.nodes[1:] {
		n.rate = normalRate
		w.restoreNewest(n) // undo the act Return
	}
}
