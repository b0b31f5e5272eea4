//go:build proof

package paxos

// This file proves that Node.durable follows the disk. It lags behind within a step, until
// trackWrites applies the step's writes.

const trackRule = "A node must keep track of its last ballot and checkpoint, and a learner also of its log."

// mirrors reports whether two disks agree in everything that the node's Acceptor does not hold.
func mirrors(n *Node, d, e Durable) bool {
	if n.Acceptor != nil {
		d.BallotNum, d.Accepted, d.Decided = e.BallotNum, e.Accepted, e.Decided
	}
	return same(d, e)
}

// writesLinked says that applying the pending writes makes n.durable current.
func writesLinked(n *Node, out *Out) {
	writes, from := out.Writes, out.written
	holds(trackRule, 0 <= from && from <= len(writes) &&
		mirrors(n, afterWrites(n.durable, writes, from, len(writes)), disk))
	holds("A write must not name slot 0.", forall(func(i int) bool {
		v, ok := writes[i].(Voted)
		return i < from || i >= len(writes) || !ok || v.Slot != 0
	}))
}

// afterWrite returns d after a learner has tracked w.
func afterWrite(d Durable, w Write) Durable {
	switch v := w.(type) {
	case Scouted, Checkpointed:
		d.Apply(w)
	case Voted:
		if v.Slot != 0 {
			d.Apply(w)
		}
	}
	return d
}

// afterWrites returns d after a learner has tracked writes[from:end].
func afterWrites(d Durable, writes []Write, from, end int) Durable {
	if end <= from {
		return d
	}
	return foldWrites(d, writes, from, end)
}

//proof:define
func foldWrites(d Durable, writes []Write, from, end int) Durable {
	if end <= max(from, 0) {
		return d
	}
	return afterWrite(foldWrites(d, writes, from, end-1), writes[end-1])
}

//proof:lemma
func appendExtendsFold(d Durable, writes []Write, from int, w Write) {
	end, longer := len(writes), append(writes, w)
	by(func() {
		induct(0, end, func(i int) {
			holds(trackRule, same(foldWrites(d, longer, from, i), foldWrites(d, writes, from, i)))
		})
	})
	holds(trackRule, from < 0 || from > end ||
		same(foldWrites(d, longer, from, end+1), afterWrite(afterWrites(d, writes, from, end), w)))
}

//proof:before Out.Write
func onPendingWrite(o *Out, w Write) {
	if o == effects {
		appendExtendsFold(node.durable, o.Writes, o.written, w)
	}
}

//proof:contract Node.trackWrites
func trackWritesContract(n *Node, out *Out) {
	holds(trackRule, n != nil && out != nil)
	writesLinked(n, out)
	n.trackWrites(out)
	holds(trackRule, out.written == len(out.Writes) && mirrors(n, n.durable, disk))
}

//proof:invariant Node.trackWrites loop 1
func trackWritesLoop(n *Node, out *Out, next int) {
	holds(trackRule, mirrors(n, n.durable, foldWrites(old(n.durable), out.Writes, out.written, out.written+next)))
}
