package paxos

// This file says which role handles which message. A message goes to every running role of the
// node that has a case for it, in the order in which the roles started. The Requester, Seed and
// Bootstrap have their cases in their own files.

// Deliver dispatches m to its handler.
func (a *Acceptor) Deliver(out *Out, from Address, m Message) {
	switch m := m.(type) {
	case Prepare:
		a.HandlePrepare(from, m, out)
	case Accept:
		a.HandleAccept(from, m, out)
	case Ask:
		a.HandleAsk(from, m, out)
	}
}

// Deliver dispatches m to its handler.
func (s *Scout) Deliver(out *Out, from Address, m Message) {
	if m, ok := m.(Promise); ok {
		s.HandlePromise(from, m, out)
	}
}

// Deliver dispatches m to its handler.
func (c *Commander) Deliver(out *Out, from Address, m Message) {
	if m, ok := m.(Accepted); ok {
		c.HandleAccepted(from, m, out)
	}
}

// Deliver dispatches m to its handler.
func (l *Leader) Deliver(out *Out, from Address, m Message) {
	switch m := m.(type) {
	case Propose:
		l.HandlePropose(from, m, out)
	case Adopted:
		l.HandleAdopted(from, m, out)
	case Preempted:
		l.HandlePreempted(from, m, out)
	case Active:
		l.HandleActive(from, m, out)
	case Decided:
		l.HandleDecided(from, m, out)
	case Decision:
		l.HandleDecision(from, m, out)
	case Welcome:
		l.HandleWelcome(from, m, out)
	}
}

// Deliver dispatches m to its handler.
func (r *Replica) Deliver(out *Out, from Address, m Message) {
	switch m := m.(type) {
	case Invoke:
		r.HandleInvoke(from, m, out)
	case Propose:
		r.HandlePropose(from, m, out)
	case Decision:
		r.HandleDecision(from, m, out)
	case Prepare:
		r.HandlePrepare(from, m, out)
	case Accept:
		r.HandleAccept(from, m, out)
	case Join:
		r.HandleJoin(from, m, out)
	case Welcome:
		r.HandleWelcome(from, m, out)
	case Adopted:
		r.HandleAdopted(from, m, out)
	case Decided:
		r.HandleDecided(from, m, out)
	case Accepting:
		r.HandleAccepting(from, m, out)
	case Active:
		r.HandleActive(from, m, out)
	case Stalled:
		r.HandleStalled(from, m, out)
	case Told:
		r.HandleTold(from, m, out)
	}
}
