package trace

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// line is an event as on disk.
type line struct {
	Seq       uint64        `json:"seq"`
	Time      int64         `json:"time"` // ns
	Node      paxos.Address `json:"node,omitzero"`
	Action    string        `json:"action"`
	ID        uint64        `json:"id,omitempty"`
	Text      string        `json:"text,omitempty"`
	Reason    string        `json:"reason,omitempty"`
	Cut       *[]linkJSON   `json:"cut,omitempty"`
	Slow      int64         `json:"slow_until,omitempty"` // ns
	Rate      int           `json:"rate,omitempty"`
	Message   *messageJSON  `json:"message,omitempty"`
	Timer     *timerJSON    `json:"timer,omitempty"`
	Command   *Command      `json:"command,omitempty"`
	Durable   *durableJSON  `json:"durable,omitempty"`
	Member    paxos.Address `json:"member,omitzero"`
	Read      uint64        `json:"read,omitempty"`
	DeferVote bool          `json:"defer_vote,omitempty"`
	Writes    []taggedJSON  `json:"writes,omitempty"`
	Sent      []sentJSON    `json:"sent,omitempty"`
	Left      *int          `json:"left,omitempty"` // absent if all of Sent left
	Answers   []answerJSON  `json:"answers,omitempty"`
	State     *delta        `json:"state,omitempty"`
	InFlight  *[]uint64     `json:"in_flight,omitempty"` // of End only
}

type (
	linkJSON [2]paxos.Address
	// messageJSON is a delivered message.
	messageJSON struct {
		ID     uint64          `json:"id"`
		From   paxos.Address   `json:"from"`
		To     paxos.Address   `json:"to"`
		Config *paxos.ConfigID `json:"config,omitempty"` // absent if it is the header's
		Type   string          `json:"type"`
		Fields json.RawMessage `json:"fields"`
	}
	// sentJSON is one message to each node of To: their ids are ID, ID+1, and so on.
	sentJSON struct {
		ID     uint64          `json:"id"`
		To     []paxos.Address `json:"to"`
		Config *paxos.ConfigID `json:"config,omitempty"`
		Type   string          `json:"type"`
		Fields json.RawMessage `json:"fields"`
	}
	// taggedJSON is a durable write.
	taggedJSON struct {
		Type   string          `json:"type"`
		Fields json.RawMessage `json:"fields"`
	}
	timerJSON struct {
		Role    paxos.RoleID `json:"role"`
		Kind    timerKind    `json:"kind"`
		Slot    paxos.Slot   `json:"slot,omitempty"`
		Request *Request     `json:"request,omitempty"`
	}
	durableJSON struct {
		Disk      paxos.DiskID            `json:"disk"`
		BallotNum paxos.Ballot            `json:"ballot_num"`
		Accepted  paxos.Slots[paxos.Vote] `json:"accepted"`
		Scouted   paxos.Ballot            `json:"scouted"`
		Slot      paxos.Slot              `json:"slot"`
		First     paxos.Slot              `json:"first"`
		Decided   paxos.Slot              `json:"decided"`
		State     paxos.State             `json:"state"`
		Retained  bool                    `json:"retained,omitempty"`
	}
	answerJSON struct {
		ClientID paxos.ClientID `json:"client_id"`
		Seq      uint64         `json:"seq"`
		Slot     paxos.Slot     `json:"slot"`
		Output   string         `json:"output"`
	}
)

// timerKind is a paxos.TimerKind, with its name on disk.
type timerKind paxos.TimerKind

func (k timerKind) MarshalText() ([]byte, error) { return []byte(paxos.TimerKind(k).String()), nil }

func (k *timerKind) UnmarshalText(text []byte) error {
	for _, kind := range timerKinds {
		if kind.String() == string(text) {
			*k = timerKind(kind)
			return nil
		}
	}
	return fmt.Errorf("unknown timer kind %q", text)
}

// refMessages and refWrites decode a value of each type from its fields.
var (
	refMessages = map[string]func([]byte) (paxos.Message, error){
		"Propose":   as[paxos.Propose, paxos.Message],
		"Prepare":   as[paxos.Prepare, paxos.Message],
		"Promise":   as[paxos.Promise, paxos.Message],
		"Accept":    as[paxos.Accept, paxos.Message],
		"Accepted":  as[paxos.Accepted, paxos.Message],
		"Preempted": as[paxos.Preempted, paxos.Message],
		"Decision":  as[paxos.Decision, paxos.Message],
		"Active":    as[paxos.Active, paxos.Message],
		"Stalled":   as[paxos.Stalled, paxos.Message],
		"Join":      as[paxos.Join, paxos.Message],
		"Welcome":   as[paxos.Welcome, paxos.Message],
		"Ask":       as[paxos.Ask, paxos.Message],
		"Told":      as[paxos.Told, paxos.Message],
	}
	refWrites = map[string]func([]byte) (paxos.Write, error){
		"Promised":     as[paxos.Promised, paxos.Write],
		"Voted":        as[paxos.Voted, paxos.Write],
		"Scouted":      as[paxos.Scouted, paxos.Write],
		"Checkpointed": as[paxos.Checkpointed, paxos.Write],
	}
)

// as reads a T and returns it as the interface I.
func as[T, I any](data []byte) (I, error) {
	var value T
	err := json.Unmarshal(data, &value)
	return any(value).(I), err
}

// decode reads the value of the named type.
func decode[I any](types map[string]func([]byte) (I, error), name string, fields []byte) (I, error) {
	read, ok := types[name]
	if !ok {
		var none I
		return none, fmt.Errorf("unknown %v type %q", reflect.TypeFor[I](), name)
	}
	return read(fields)
}

// encode returns the name of the type and the fields of a message or write.
func encode[I any](types map[string]func([]byte) (I, error), value I) (string, json.RawMessage, error) {
	name := typeName(value)
	if _, ok := types[name]; !ok {
		return "", nil, fmt.Errorf("cannot encode as a %v: %T", reflect.TypeFor[I](), value)
	}
	fields, err := json.Marshal(value)
	return name, fields, err
}

// refCodec is a reference implementation of codec, built on encoding/json and struct tags. It is an
// independent description of the format, with which tests compare the codec.
type refCodec struct {
	header Header
	line   line
	sent   []sentJSON
	writes []taggedJSON
	buf    bytes.Buffer
}

// encode returns the line of e with its newline, given the node's previous state.
func (c *refCodec) encode(before State, e *Event) ([]byte, error) {
	var d *delta
	if e.IsStep() {
		d = diff(before, e.State)
	}
	return c.encodeDelta(e, d)
}

// encodeDelta returns the line of e with the state changes d and a newline.
func (c *refCodec) encodeDelta(e *Event, d *delta) ([]byte, error) {
	c.line = line{Seq: e.Seq, Time: int64(e.Time), Node: e.Node, Action: e.Action, ID: e.ID, Text: e.Text,
		Command: e.Command, Member: e.Member, Read: e.Read, DeferVote: e.DeferVote, State: d}
	c.putChange(e)
	if err := c.putCause(e); err != nil {
		return nil, err
	}
	if err := c.putEffects(e); err != nil {
		return nil, err
	}
	if e.Action == End {
		inFlight := append([]uint64{}, e.InFlight...)
		c.line.InFlight = &inFlight
	}
	return c.marshal(&c.line)
}

// accepts reports whether a line is the canonical encoding of an event, given the node's previous
// state, and returns the new state.
func (c *refCodec) accepts(before State, data []byte) (after State, ok bool) {
	e, d, err := c.decode(data)
	if err != nil || e.Time < 0 || e.Left < 0 {
		return before, false
	}
	e.State = before.apply(d)
	again, err := c.encode(before, e)
	return e.State, err == nil && string(again) == string(data)+"\n"
}

// marshal returns value as a line.
func (c *refCodec) marshal(value any) ([]byte, error) {
	c.buf.Reset()
	if err := json.NewEncoder(&c.buf).Encode(value); err != nil {
		return nil, err
	}
	data := c.buf.Bytes()
	if i := replaced(data); i >= 0 {
		return nil, fmt.Errorf("string is not valid UTF-8 near %q", data[max(0, i-20):min(len(data), i+20)])
	}
	if len(data) > MaxLine {
		return nil, fmt.Errorf("line of %d bytes exceeds the limit of %d", len(data), MaxLine)
	}
	return data, nil
}

// replaced returns the index where the encoder replaced a byte that is not UTF-8, or -1. The
// encoder writes the replacement as an escape, which begins with an odd number of backslashes. It
// does not escape a U+FFFD of the text.
func replaced(data []byte) int {
	const escape = `\ufffd`
	for from := 0; ; {
		i := bytes.Index(data[from:], []byte(escape))
		if i < 0 {
			return -1
		}
		i += from
		slashes := i + 1 - len(bytes.TrimRight(data[:i+1], `\`))
		if slashes%2 == 1 {
			return i
		}
		from = i + len(escape)
	}
}

func (c *refCodec) putCause(e *Event) error {
	if m := e.Message; m != nil {
		name, fields, err := encode(refMessages, m.Message)
		if err != nil {
			return err
		}
		c.line.Message = &messageJSON{m.ID, m.From, m.To, c.config(m.Config), name, fields}
	}
	if t := e.Timer; t != nil {
		c.line.Timer = &timerJSON{Role: t.Role, Kind: timerKind(t.Kind), Slot: t.Slot}
		if t.Request != (Request{}) {
			c.line.Timer.Request = &t.Request
		}
	}
	if d := e.Durable; d != nil {
		c.line.Durable = &durableJSON{d.Disk, d.BallotNum, d.Accepted, d.Scouted, d.Slot, d.First, d.Decided, d.State,
			d.Retained}
	}
	return nil
}

func (c *refCodec) putEffects(e *Event) error {
	c.sent, c.writes = c.sent[:0], c.writes[:0]
	for _, w := range e.Writes {
		name, fields, err := encode(refWrites, w)
		if err != nil {
			return err
		}
		c.writes = append(c.writes, taggedJSON{name, fields})
	}
	for i, m := range e.Sent {
		if i > 0 && sameBroadcast(e.Sent[i-1], m) {
			last := &c.sent[len(c.sent)-1]
			last.To = append(last.To, m.To)
			continue
		}
		name, fields, err := encode(refMessages, m.Message)
		if err != nil {
			return err
		}
		c.sent = append(c.sent, sentJSON{m.ID, []paxos.Address{m.To}, c.config(m.Config), name, fields})
	}
	c.line.Writes, c.line.Sent = c.writes, c.sent
	if e.Left != len(e.Sent) {
		c.line.Left = &e.Left
	}
	for _, a := range e.Answers {
		c.line.Answers = append(c.line.Answers, answerJSON(a))
	}
	return nil
}

// config returns id, or nil if it is the header's.
func (c *refCodec) config(id paxos.ConfigID) *paxos.ConfigID {
	if id == c.header.Config {
		return nil
	}
	return &id
}

// decode returns the event of a line without its newline, and the event's changes. The
// event has no State.
func (c *refCodec) decode(data []byte) (*Event, *delta, error) {
	var l line
	if err := json.Unmarshal(data, &l); err != nil {
		return nil, nil, err
	}
	e := &Event{Seq: l.Seq, Time: time.Duration(l.Time), Node: l.Node, Action: l.Action, ID: l.ID, Text: l.Text,
		Command: l.Command, Member: l.Member, Read: l.Read, DeferVote: l.DeferVote}
	getChange(e, &l)
	if err := c.getCause(e, &l); err != nil {
		return nil, nil, err
	}
	if err := c.getEffects(e, &l); err != nil {
		return nil, nil, err
	}
	if l.InFlight != nil {
		e.InFlight = *l.InFlight
	}
	return e, l.State, nil
}

// putChange adds the fields of a Lose or Fault, since version 2.
func (c *refCodec) putChange(e *Event) {
	if e.Action == Lose {
		c.line.Text, c.line.Reason = "", e.Text
	}
	c.line.Slow, c.line.Rate = int64(e.Change.SlowUntil), e.Change.Rate
	if e.Change.Cut != nil {
		links := []linkJSON{}
		for _, l := range *e.Change.Cut {
			links = append(links, linkJSON{l.From, l.To})
		}
		c.line.Cut = &links
	}
}

func getChange(e *Event, l *line) {
	if e.Action == Lose {
		e.Text = l.Reason
	}
	e.Change.SlowUntil, e.Change.Rate = time.Duration(l.Slow), l.Rate
	if l.Cut != nil {
		var links []Link
		for _, link := range *l.Cut {
			links = append(links, Link{link[0], link[1]})
		}
		e.Change.Cut = &links
	}
}

func (c *refCodec) getCause(e *Event, l *line) error {
	if m := l.Message; m != nil {
		message, err := decode(refMessages, m.Type, m.Fields)
		if err != nil {
			return err
		}
		e.Message = &Message{m.ID, paxos.Envelope{Config: c.configOf(m.Config), From: m.From,
			To: m.To, Message: message}}
	}
	if t := l.Timer; t != nil {
		e.Timer = &Timer{Timer: paxos.Timer{Role: t.Role, Kind: paxos.TimerKind(t.Kind)}, Slot: t.Slot}
		if t.Request != nil {
			e.Timer.Request = *t.Request
		}
	}
	if d := l.Durable; d != nil {
		e.Durable = &paxos.Durable{Disk: d.Disk, BallotNum: d.BallotNum, Accepted: d.Accepted, Scouted: d.Scouted,
			Slot: d.Slot, First: d.First, Decided: d.Decided, State: d.State, Retained: d.Retained}
	}
	return nil
}

func (c *refCodec) getEffects(e *Event, l *line) error {
	for _, w := range l.Writes {
		write, err := decode(refWrites, w.Type, w.Fields)
		if err != nil {
			return err
		}
		e.Writes = append(e.Writes, write)
	}
	for _, s := range l.Sent {
		message, err := decode(refMessages, s.Type, s.Fields)
		if err != nil {
			return err
		}
		for i, to := range s.To {
			e.Sent = append(e.Sent, Message{s.ID + uint64(i),
				paxos.Envelope{Config: c.configOf(s.Config), From: l.Node, To: to, Message: message}})
		}
	}
	e.Left = len(e.Sent)
	if l.Left != nil {
		e.Left = *l.Left
	}
	for _, a := range l.Answers {
		e.Answers = append(e.Answers, paxos.Answer(a))
	}
	return nil
}

func (c *refCodec) configOf(id *paxos.ConfigID) paxos.ConfigID {
	if id == nil {
		return c.header.Config
	}
	return *id
}

// delta is the difference of two states, as on disk. Unchanged fields are absent. A role that
// started has all its fields.
type delta struct {
	Stopped    []string                       `json:"stopped,omitempty"` // roles that stopped
	Acceptor   *acceptorDelta                 `json:"acceptor,omitempty"`
	Replica    *replicaDelta                  `json:"replica,omitempty"`
	Leader     *leaderDelta                   `json:"leader,omitempty"`
	Scout      *scoutDelta                    `json:"scout,omitempty"`
	Commanders *slotsDelta[commanderJSON]     `json:"commanders,omitempty"`
	Bootstrap  *bootstrapDelta                `json:"bootstrap,omitempty"`
	Seed       *seedDelta                     `json:"seed,omitempty"`
	Requesters *listDelta[Request, Requester] `json:"requesters,omitempty"`
}

type (
	acceptorDelta struct {
		BallotNum *paxos.Ballot           `json:"ballot_num,omitempty"`
		Accepted  *slotsDelta[paxos.Vote] `json:"accepted,omitempty"`
		First     *paxos.Slot             `json:"first,omitempty"`
		Decided   *paxos.Slot             `json:"decided,omitempty"`
	}
	replicaDelta struct {
		Slot      *paxos.Slot                               `json:"slot,omitempty"`
		NextSlot  *paxos.Slot                               `json:"next_slot,omitempty"`
		Proposals *slotsDelta[paxos.Proposal]               `json:"proposals,omitempty"`
		Decisions *slotsDelta[paxos.Proposal]               `json:"decisions,omitempty"`
		First     *paxos.Slot                               `json:"first,omitempty"`
		Sessions  *listDelta[paxos.ClientID, paxos.Session] `json:"sessions,omitempty"`
		Voters    *listDelta[voterKey, paxos.Voter]         `json:"voters,omitempty"`
		Leader    *paxos.Address                            `json:"leader,omitempty"`
		Reading   *uint64                                   `json:"reading,omitempty"`
		Told      *listDelta[paxos.Address, paxos.Open]     `json:"told,omitempty"`
	}
	leaderDelta struct {
		BallotNum *paxos.Ballot               `json:"ballot_num,omitempty"`
		Active    *bool                       `json:"active,omitempty"`
		Proposals *slotsDelta[paxos.Proposal] `json:"proposals,omitempty"`
	}
	scoutDelta struct {
		BallotNum         *paxos.Ballot           `json:"ballot_num,omitempty"`
		Promised          *addresses              `json:"promised,omitempty"`
		AcceptedProposals *slotsDelta[paxos.Vote] `json:"accepted_proposals,omitempty"`
	}
	bootstrapDelta struct {
		Peer      *paxos.Address              `json:"peer,omitempty"`
		Decisions *slotsDelta[paxos.Proposal] `json:"decisions,omitempty"`
	}
	seedDelta struct {
		Disks *listDelta[paxos.Address, paxos.Voter] `json:"disks,omitempty"`
	}
	commanderJSON struct {
		BallotNum paxos.Ballot   `json:"ballot_num"`
		Slot      paxos.Slot     `json:"slot"`
		Proposal  paxos.Proposal `json:"proposal"`
		Accepted  addresses      `json:"accepted"`
	}
)

// slotsDelta changes a table by slot: first the slots in the ranges of Drop, both ends included,
// lose their values, then those in Put get theirs.
type slotsDelta[T any] struct {
	Drop [][2]paxos.Slot `json:"drop,omitempty"`
	Put  paxos.Slots[T]  `json:"put,omitzero"`
}

// listDelta changes a list that is ordered by the keys of its entries: first it removes the entries
// with the keys in Drop, then it adds or replaces those in Put.
type listDelta[K comparable, E any] struct {
	Drop []K `json:"drop,omitempty"`
	Put  []E `json:"put,omitempty"`
}

// addresses is a set, with an ascending list on disk.
type addresses paxos.Addresses

func (s addresses) MarshalJSON() ([]byte, error) {
	list := paxos.Addresses(s).List()
	if list == nil {
		list = []paxos.Address{}
	}
	return json.Marshal(list)
}

func (s *addresses) UnmarshalJSON(data []byte) error {
	var list []paxos.Address
	err := json.Unmarshal(data, &list)
	*s = addresses(paxos.AddressesOf(list...))
	return err
}

// diff returns the changes that turn from into to, or nil if there are none.
func diff(from, to State) *delta {
	d := delta{
		Acceptor:   diffAcceptor(from.Acceptor, to.Acceptor),
		Replica:    diffReplica(from.Replica, to.Replica),
		Leader:     diffLeader(from.Leader, to.Leader),
		Scout:      diffScout(from.Scout, to.Scout),
		Commanders: diffCommanders(from.Commanders, to.Commanders),
		Bootstrap:  diffBootstrap(from.Bootstrap, to.Bootstrap),
		Seed:       diffSeed(from.Seed, to.Seed),
		Requesters: refDiffList(false, from.Requesters, to.Requesters, Requester.Request, Request.Compare),
	}
	stopped := func(role string, was, is bool) {
		if was && !is {
			d.Stopped = append(d.Stopped, role)
		}
	}
	stopped("acceptor", from.Acceptor != nil, to.Acceptor != nil)
	stopped("replica", from.Replica != nil, to.Replica != nil)
	stopped("leader", from.Leader != nil, to.Leader != nil)
	stopped("scout", from.Scout != nil, to.Scout != nil)
	stopped("bootstrap", from.Bootstrap != nil, to.Bootstrap != nil)
	stopped("seed", from.Seed != nil, to.Seed != nil)
	if d.Stopped == nil && d.Acceptor == nil && d.Replica == nil && d.Leader == nil && d.Scout == nil &&
		d.Commanders == nil && d.Bootstrap == nil && d.Seed == nil && d.Requesters == nil {
		return nil
	}
	return &d
}

// apply returns s with the changes in d. The result shares unchanged tables with s.
func (s State) apply(d *delta) State {
	if d == nil {
		return s
	}
	for _, role := range d.Stopped {
		s.stopRole(role)
	}
	s.Acceptor = applyRole(s.Acceptor, d.Acceptor)
	s.Replica = applyRole(s.Replica, d.Replica)
	s.Leader = applyRole(s.Leader, d.Leader)
	s.Scout = applyRole(s.Scout, d.Scout)
	s.Commanders = applyCommanders(s.Commanders, d.Commanders)
	s.Bootstrap = applyRole(s.Bootstrap, d.Bootstrap)
	s.Seed = applyRole(s.Seed, d.Seed)
	s.Requesters = refApplyList(s.Requesters, d.Requesters, Requester.Request, Request.Compare)
	return s
}

// roleDelta is the pointer to a delta D of a role's state R.
type roleDelta[R, D any] interface {
	*D
	apply(r *R)
}

// applyRole returns the role with the changes in d.
func applyRole[R, D any, P roleDelta[R, D]](role *R, d P) *R {
	if d == nil {
		return role
	}
	var changed R
	if role != nil {
		changed = *role
	}
	d.apply(&changed)
	return &changed
}

func (d *acceptorDelta) apply(a *paxos.Acceptor) {
	set(&a.BallotNum, d.BallotNum)
	a.Accepted = refApplySlots(a.Accepted, d.Accepted)
	set(&a.First, d.First)
	set(&a.Decided, d.Decided)
}

func (d *replicaDelta) apply(r *paxos.Replica) {
	set(&r.Slot, d.Slot)
	set(&r.NextSlot, d.NextSlot)
	r.Proposals = refApplySlots(r.Proposals, d.Proposals)
	r.Decisions = refApplySlots(r.Decisions, d.Decisions)
	set(&r.First, d.First)
	r.Sessions = refApplyList(r.Sessions, d.Sessions, clientOf, cmp.Compare)
	r.Voters = refApplyList(r.Voters, d.Voters, voterKeyOf, voterKey.compare)
	set(&r.Leader, d.Leader)
	set(&r.Reading, d.Reading)
	r.Told = refApplyList(r.Told, d.Told, senderOf, cmp.Compare)
}

func (d *leaderDelta) apply(l *paxos.Leader) {
	set(&l.BallotNum, d.BallotNum)
	set(&l.Active, d.Active)
	l.Proposals = refApplySlots(l.Proposals, d.Proposals)
}

func (d *scoutDelta) apply(s *paxos.Scout) {
	set(&s.BallotNum, d.BallotNum)
	set(&s.Promised, (*paxos.Addresses)(d.Promised))
	s.AcceptedProposals = refApplySlots(s.AcceptedProposals, d.AcceptedProposals)
}

func (d *bootstrapDelta) apply(b *paxos.Bootstrap) {
	set(&b.Peer, d.Peer)
	b.Decisions = refApplySlots(b.Decisions, d.Decisions)
}

func (d *seedDelta) apply(s *paxos.Seed) {
	s.Disks = refApplyList(s.Disks, d.Disks, addressOf, cmp.Compare)
}

// previous returns the role to compare with, and whether the role has just started, in which case
// all its fields are written.
func previous[R any](from *R) (R, bool) {
	if from == nil {
		var zero R
		return zero, true
	}
	return *from, false
}

// unlessEmpty returns d, or nil if d is empty.
func unlessEmpty[D comparable](d D) *D {
	var empty D
	if d == empty {
		return nil
	}
	return &d
}

func diffAcceptor(from, to *paxos.Acceptor) *acceptorDelta {
	if to == nil {
		return nil
	}
	a, all := previous(from)
	return unlessEmpty(acceptorDelta{
		BallotNum: refChanged(all, a.BallotNum, to.BallotNum),
		Accepted:  refDiffSlots(all, a.Accepted, to.Accepted),
		First:     refChanged(all, a.First, to.First),
		Decided:   refChanged(all, a.Decided, to.Decided),
	})
}

func diffReplica(from, to *paxos.Replica) *replicaDelta {
	if to == nil {
		return nil
	}
	r, all := previous(from)
	return unlessEmpty(replicaDelta{
		Slot:      refChanged(all, r.Slot, to.Slot),
		NextSlot:  refChanged(all, r.NextSlot, to.NextSlot),
		Proposals: refDiffSlots(all, r.Proposals, to.Proposals),
		Decisions: refDiffSlots(all, r.Decisions, to.Decisions),
		First:     refChanged(all, r.First, to.First),
		Sessions:  refDiffList(all, r.Sessions, to.Sessions, clientOf, cmp.Compare),
		Voters:    refDiffList(all, r.Voters, to.Voters, voterKeyOf, voterKey.compare),
		Leader:    refChanged(all, r.Leader, to.Leader),
		Reading:   refChanged(false, r.Reading, to.Reading),
		Told:      refDiffList(false, r.Told, to.Told, senderOf, cmp.Compare),
	})
}

func diffLeader(from, to *paxos.Leader) *leaderDelta {
	if to == nil {
		return nil
	}
	l, all := previous(from)
	return unlessEmpty(leaderDelta{
		BallotNum: refChanged(all, l.BallotNum, to.BallotNum),
		Active:    refChanged(all, l.Active, to.Active),
		Proposals: refDiffSlots(all, l.Proposals, to.Proposals),
	})
}

func diffScout(from, to *paxos.Scout) *scoutDelta {
	if to == nil {
		return nil
	}
	s, all := previous(from)
	return unlessEmpty(scoutDelta{
		BallotNum:         refChanged(all, s.BallotNum, to.BallotNum),
		Promised:          (*addresses)(refChanged(all, s.Promised, to.Promised)),
		AcceptedProposals: refDiffSlots(all, s.AcceptedProposals, to.AcceptedProposals),
	})
}

func diffBootstrap(from, to *paxos.Bootstrap) *bootstrapDelta {
	if to == nil {
		return nil
	}
	b, all := previous(from)
	return unlessEmpty(bootstrapDelta{
		Peer:      refChanged(all, b.Peer, to.Peer),
		Decisions: refDiffSlots(all, b.Decisions, to.Decisions),
	})
}

func diffSeed(from, to *paxos.Seed) *seedDelta {
	if to == nil {
		return nil
	}
	s, all := previous(from)
	return unlessEmpty(seedDelta{Disks: refDiffList(all, s.Disks, to.Disks, addressOf, cmp.Compare)})
}

func diffCommanders(from, to paxos.Slots[*paxos.Commander]) *slotsDelta[commanderJSON] {
	d := refDiffSlots(false, commandersOf(from), commandersOf(to))
	if d == nil {
		return nil
	}
	on := &slotsDelta[commanderJSON]{Drop: d.Drop}
	for slot, c := range d.Put.All() {
		on.Put.Put(slot, commanderJSON{c.BallotNum, c.Slot, c.Proposal, addresses(c.Accepted)})
	}
	return on
}

func applyCommanders(table paxos.Slots[*paxos.Commander], d *slotsDelta[commanderJSON]) paxos.Slots[*paxos.Commander] {
	if d == nil {
		return table
	}
	in := &slotsDelta[commanderState]{Drop: d.Drop}
	for slot, c := range d.Put.All() {
		in.Put.Put(slot, commanderState{c.BallotNum, c.Slot, c.Proposal, paxos.Addresses(c.Accepted)})
	}
	values, applied := refApplySlots(commandersOf(table), in), paxos.Slots[*paxos.Commander]{}
	for slot, c := range values.All() {
		applied.Put(slot, &paxos.Commander{BallotNum: c.BallotNum, Slot: c.Slot,
			Proposal: c.Proposal, Accepted: c.Accepted})
	}
	return applied
}

// refChanged returns to, or nil if the line leaves it out.
func refChanged[T comparable](all bool, from, to T) *T {
	if !all && from == to {
		return nil
	}
	return &to
}

// set changes field, unless to is nil.
func set[T any](field, to *T) {
	if to != nil {
		*field = *to
	}
}

// refDiffSlots finds the changes with one look-up per entry: two tables of a node in successive
// states are nearly the same, and its look-ups take constant time.
func refDiffSlots[T comparable](all bool, from, to paxos.Slots[T]) *slotsDelta[T] {
	var d slotsDelta[T]
	kept := 0
	for slot, value := range to.All() {
		old, ok := from.Get(slot)
		if ok {
			kept++
		}
		if !ok || old != value {
			d.Put.Put(slot, value)
		}
	}
	if kept < from.Len() {
		d.Drop = refDropped(from, to)
	}
	if !all && d.Drop == nil && d.Put.Len() == 0 {
		return nil
	}
	return &d
}

// refDropped returns the ranges of from's slots that to does not have.
func refDropped[T any](from, to paxos.Slots[T]) (ranges [][2]paxos.Slot) {
	open := false
	for slot := range from.All() {
		switch {
		case to.Has(slot):
			open = false
		case open:
			ranges[len(ranges)-1][1] = slot
		default:
			ranges, open = append(ranges, [2]paxos.Slot{slot, slot}), true
		}
	}
	return ranges
}

func refApplySlots[T any](table paxos.Slots[T], d *slotsDelta[T]) paxos.Slots[T] {
	if d == nil {
		return table
	}
	table = table.Clone()
	for _, slot := range within(table, d.Drop) {
		table.Take(slot)
	}
	for slot, value := range d.Put.All() {
		table.Put(slot, value)
	}
	return table
}

// within returns the slots of the table that are in the ranges, the highest first: in this order it
// is cheap to remove them, at either end.
func within[T any](table paxos.Slots[T], ranges [][2]paxos.Slot) (slots []paxos.Slot) {
	if len(ranges) == 0 {
		return nil
	}
	for slot := range table.All() {
		for len(ranges) > 0 && ranges[0][1] < slot {
			ranges = ranges[1:]
		}
		if len(ranges) > 0 && ranges[0][0] <= slot {
			slots = append(slots, slot)
		}
	}
	slices.Reverse(slots)
	return slots
}

// refDiffList finds the changes between two lists, in one pass.
func refDiffList[K, E comparable, L ~[]E](all bool, from, to L, key func(E) K,
	compare func(a, b K) int) *listDelta[K, E] {
	var d listDelta[K, E]
	for _, e := range to {
		for len(from) > 0 && compare(key(from[0]), key(e)) < 0 {
			d.Drop, from = append(d.Drop, key(from[0])), from[1:]
		}
		old := len(from) > 0 && key(from[0]) == key(e)
		if !old || from[0] != e {
			d.Put = append(d.Put, e)
		}
		if old {
			from = from[1:]
		}
	}
	for _, e := range from {
		d.Drop = append(d.Drop, key(e))
	}
	if !all && d.Put == nil && d.Drop == nil {
		return nil
	}
	return &d
}

func refApplyList[K, E comparable, L ~[]E](list L, d *listDelta[K, E], key func(E) K, compare func(a, b K) int) L {
	if d == nil {
		return list
	}
	list = slices.Clone(list)
	search := func(k K) (int, bool) {
		return slices.BinarySearchFunc(list, k, func(e E, k K) int { return compare(key(e), k) })
	}
	for _, k := range d.Drop {
		if i, ok := search(k); ok {
			list = slices.Delete(list, i, i+1)
		}
	}
	for _, e := range d.Put {
		i, ok := search(key(e))
		if !ok {
			list = slices.Insert(list, i, e)
		}
		list[i] = e
	}
	return list
}
