package explore

import (
	"multipaxos/checker/conform"
	"multipaxos/checker/space"
	"multipaxos/impl/paxos"
)

// numberedCode adapts the role code for package conform.
type numberedCode struct {
	protocol *protocol
	*space.Numbers
}

func (p *protocol) numbered() numberedCode {
	return numberedCode{p, space.NewNumbers(struct{ space.Protocol }{p})}
}

func (c numberedCode) Node(n int, local uint32) (*paxos.Node, *paxos.Durable) {
	l := c.Local(n, local).(*member)
	return l.node, &l.disk
}

func (c numberedCode) Shelved(n int, local uint32) []paxos.Durable {
	return c.Local(n, local).(*member).shelved
}

func (c numberedCode) Message(id uint32) (from, to int, body any) {
	m := c.Numbers.Message(id)
	return m.From, m.To, m.Body
}

func (c numberedCode) Send(e paxos.Envelope) uint32 { return c.Number(c.protocol.message(e)) }

// A twin presents the comparison with the specification to package space.
type twin struct{ *conform.Comparison }

func (t twin) Worker() func(state []uint32, crashes uint32) error { return t.Comparison.Worker().Visit }
