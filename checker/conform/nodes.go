package conform

import (
	"fmt"
	"slices"

	"multipaxos/checker/internal/projection"
	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
)

// This file translates the states and messages of the role code to those of the Go specification,
// so that the two can be compared.

// Nodes runs the role code, and translates its states and messages to those of the specification.
type Nodes struct {
	Code
	Volatile bool // the flaw under test is that promises and votes are not persisted

	config  *model.Config
	known   []map[uint32]*model.Node // the translated nodes, by node and local state
	effects []*effect                // indexed by the code's message number
	ids     map[string]uint32        // the code's message numbers, by model.Message.Key
}

// effect is a message between nodes, or an answer to a client.
type effect struct {
	message *model.Message // nil for an answer
	answer  model.Answer
	number  uint32 // the message's number in the graph plus 1, or 0 if unknown
}

// NewNodes returns the nodes of a model.
func NewNodes(code Code, c *model.Config) *Nodes {
	x := &Nodes{Code: code, config: c, ids: map[string]uint32{}}
	for range c.Nodes {
		x.known = append(x.known, map[uint32]*model.Node{})
	}
	return x
}

// After returns node n after a step, with the messages and answers that the step sends.
func (s *Nodes) After(n int, t *Step) (x model.Node, err error) {
	if t.Err != nil {
		return x, fmt.Errorf("the code: %w", t.Err)
	}
	node, err := s.node(n, t.Local)
	if err != nil {
		return x, err
	}
	x = *node
	for _, id := range s.Sent(n, t.Sent) {
		e, err := s.effect(id)
		if err != nil {
			return x, err
		}
		if e.message != nil {
			x.Out = append(x.Out, *e.message)
		} else {
			x.Answers = append(x.Answers, e.answer)
		}
	}
	slices.SortFunc(x.Answers, model.CompareAnswers)
	return x, nil
}

// node translates a local state.
func (s *Nodes) node(n int, local uint32) (*model.Node, error) {
	if x := s.known[n][local]; x != nil {
		return x, nil
	}
	p := projection.NewStrict()
	p.Volatile, p.Config = s.Volatile, s.config
	code, disk := s.Code.Node(n, local)
	x := p.Node(code, disk, s.config.Follow)
	if c, ok := s.Code.(shelver); ok {
		x.Shelved = p.Shelved(code.Self, c.Shelved(n, local))
	}
	if p.Wrong == nil {
		s.known[n][local] = &x
	}
	return &x, p.Wrong
}

// effect translates a message or an answer.
func (s *Nodes) effect(id uint32) (e *effect, err error) {
	for len(s.effects) <= int(id) {
		s.effects = append(s.effects, nil)
	}
	if s.effects[id] == nil {
		s.effects[id], err = s.translate(id)
	}
	return s.effects[id], err
}

func (s *Nodes) translate(id uint32) (*effect, error) {
	p := projection.NewStrict()
	from, to, body := s.Message(id)
	if a, ok := body.(paxos.Answer); ok {
		return &effect{answer: p.Answer(a)}, p.Wrong
	}
	m := messageOf(p, from, to, body.(paxos.Message))
	key := m.Key()
	if other, known := s.ids[key]; known && other != id {
		_, _, same := s.Message(other)
		p.Want(false, "%v and %v are the same message in the specification", body, same)
	}
	s.ids[key] = id
	return &effect{message: &m}, p.Wrong
}

func messageOf(p *projection.Strict, from, to int, m paxos.Message) model.Message {
	x := model.Message{From: from + 1, To: to + 1}
	p.Message(&x, m)
	return x
}

// Deliver has node n receive a message. ok is false if the model has no such step.
func (s *Nodes) Deliver(n int, local uint32, m *model.Message) (t Step, ok bool) {
	return s.Receive(n, local, s.codeMessage(m))
}

// codeMessage returns the code's number for a message of the specification. It creates the message
// if no node sent it: it may be an initial message, or a product of the message reduction.
func (s *Nodes) codeMessage(m *model.Message) uint32 {
	key := m.Key()
	id, known := s.ids[key]
	if !known {
		if m.Type == model.Welcome {
			panic(fmt.Sprintf("conform: cannot create a Welcome that the code never sent: %+v", *m))
		}
		made := *m
		if p := &made.Proposal; p.ClientID != 0 {
			p.Input = projection.Input(paxos.ClientID(p.ClientID), uint64(p.Seq))
		}
		id = s.Send(paxos.Envelope{From: paxos.Address(m.From), To: paxos.Address(m.To),
			Message: projection.MessageOf(&made)})
		s.ids[key] = id
	}
	return id
}
