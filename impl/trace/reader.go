package trace

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"os"
	"slices"
	"strconv"
	"time"

	"multipaxos/impl/paxos"
)

// A Reader reads a trace, one event at a time, and rejects one that no run can produce. The codec
// (codec.go) checks the syntax of each line. This file checks that the event can come next: its
// cause fits its action, its node is running, and its message is in flight. Whether the protocol
// behaved correctly is left to [Validate].
//
// A Reader's memory is bounded by MaxLine, the nodes' states and the messages in flight.
type Reader struct {
	name     string
	r        *bufio.Reader
	file     io.Closer
	codec    codec
	event    Event
	line     int           // number of the last line read
	seq      uint64        // Seq of the last event
	time     time.Duration // Time of the last event
	messages Ledger[paxos.Envelope]
	nodes    map[paxos.Address]*nodeState
	ended    bool  // the End event has been read
	err      error // the first error; Next repeats it
}

// These are the first versions of the format that have a feature. See [Version].
const (
	versionWithLossReasons  = 2 // The text of a Lose is one of lossReasons.
	versionWithDisksInVotes = 4 // A Promise or Accepted names its sender's disk.
)

// nodeState says whether a node is running (Life), and on which disk it started last.
type nodeState struct {
	Life
	disk paxos.DiskID
}

// Open opens a trace file and reads its header. The caller must call Close.
func Open(path string) (*Reader, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	r, err := Read(f, path)
	if err != nil {
		f.Close()
		return nil, err
	}
	r.file = f
	return r, nil
}

// Read reads the header of a trace. Errors are prefixed with name.
func Read(r io.Reader, name string) (*Reader, error) {
	reader := &Reader{name: name, r: bufio.NewReaderSize(r, 1<<16), nodes: map[paxos.Address]*nodeState{}}
	data, err := reader.readLine()
	if err == io.EOF {
		return nil, reader.Errorf("trace is empty")
	}
	if err != nil {
		return nil, err
	}
	if err := reader.readHeader(data); err != nil {
		return nil, err
	}
	for _, a := range reader.codec.header.Nodes {
		reader.nodes[a] = &nodeState{}
	}
	return reader, nil
}

// Close closes the file that Open opened.
func (r *Reader) Close() error {
	if r.file == nil {
		return nil
	}
	return r.file.Close()
}

// Header returns the first line.
func (r *Reader) Header() Header { return r.codec.header }

// Line returns the number of the last line read, from 1.
func (r *Reader) Line() int { return r.line }

// Errorf returns an error at the last line read.
func (r *Reader) Errorf(format string, args ...any) error {
	return fmt.Errorf("%s:%d: %w", r.name, r.line, fmt.Errorf(format, args...))
}

func (r *Reader) readHeader(data []byte) error {
	if !bytes.HasPrefix(data, []byte(`{"format":`)) {
		return r.Errorf("not a trace header: %s", excerpt(data, 0))
	}
	r.codec.startDecoding(data)
	r.codec.headerLine()
	if err := r.codec.finishDecoding(); err != nil {
		return r.Errorf("%w", err)
	}
	if err := r.codec.header.validate(); err != nil {
		return r.Errorf("%w", err)
	}
	return nil
}

// validate returns an error for an invalid header.
func (h *Header) validate() error {
	if len(h.Nodes) == 0 {
		return errors.New("header lists no nodes")
	}
	for i, a := range h.Nodes {
		ascends := i == 0 || a > h.Nodes[i-1]
		if a == 0 || a > paxos.MaxAddress || !ascends {
			return fmt.Errorf("nodes must be ascending IDs from N1 to N%d: %v", paxos.MaxAddress, h.Nodes)
		}
	}
	for i, a := range h.Founders {
		ascends := i == 0 || a > h.Founders[i-1]
		if !slices.Contains(h.Nodes, a) || !ascends {
			return fmt.Errorf("initial members %v are not an ascending subset of the nodes %v", h.Founders, h.Nodes)
		}
	}
	if initial := len(h.Founding()); h.Quorum < 1 || h.Quorum > initial {
		return fmt.Errorf("quorum %d is not between 1 and %d", h.Quorum, initial)
	}
	return nil
}

// readLine returns the next line without its newline, or io.EOF when there is none.
func (r *Reader) readLine() ([]byte, error) {
	r.line++
	var long [][]byte // One growing slice would need several times the memory.
	size, limit := 0, 0
	for {
		part, err := r.r.ReadSlice('\n')
		if size == 0 {
			limit = lineLimit(part)
		}
		if size += len(part); size > limit {
			return nil, r.Errorf("line exceeds the limit of %d bytes", limit)
		}
		switch {
		case err == bufio.ErrBufferFull:
			long = append(long, bytes.Clone(part))
			continue
		case err == io.EOF && size == 0:
			return nil, io.EOF
		case err == io.EOF:
			return nil, r.Errorf("trace is truncated: the last line has no newline")
		case err != nil:
			return nil, fmt.Errorf("%s:%d: %w", r.name, r.line, err)
		case long != nil:
			part = bytes.Join(append(long, part), nil)
		}
		return part[:len(part)-1], nil
	}
}

// Next returns the next event; after the End event, io.EOF.
func (r *Reader) Next() (Event, error) {
	if r.err != nil {
		return Event{}, r.err
	}
	e, err := r.next()
	if err != nil {
		r.err = err
		return Event{}, err
	}
	return *e, nil
}

func (r *Reader) next() (*Event, error) {
	data, err := r.readLine()
	switch {
	case err == io.EOF && r.ended:
		return nil, io.EOF
	case err == io.EOF:
		return nil, r.Errorf("trace is truncated: there is no End event")
	case err != nil:
		return nil, err
	case r.ended:
		return nil, r.Errorf("data after the End event: %s", excerpt(data, 0))
	}
	r.codec.startDecoding(data)
	e := &r.event
	*e = Event{}
	if err := r.decodeEvent(e); err != nil {
		return nil, r.Errorf("%w", err)
	}
	return e, nil
}

// decodeEvent decodes an event. It checks that the event can come next before it decodes the
// changes to the node's state.
func (r *Reader) decodeEvent(e *Event) error {
	c := &r.codec
	if c.event(e); c.err != nil {
		return c.err
	}
	if err := r.checkEvent(e); err != nil {
		return err
	}
	c.stateChange(e)
	if err := c.finishDecoding(); err != nil {
		return err
	}
	return r.checkMessages(e)
}

// excerpt quotes the part of a line around i.
func excerpt(data []byte, i int) string {
	part := string(data[max(0, i-20):min(len(data), i+40)])
	if strconv.CanBackquote(part) {
		return "`" + part + "`"
	}
	return strconv.Quote(part)
}

// checkEvent checks that e can come next. checkMessages checks its messages.
func (r *Reader) checkEvent(e *Event) error {
	switch {
	case e.Seq != r.seq+1:
		return fmt.Errorf("event is out of sequence: got seq %d, want %d", e.Seq, r.seq+1)
	case e.Time < r.time:
		return fmt.Errorf("time goes backwards from %d ns to %d ns", int64(r.time), int64(e.Time))
	}
	r.seq, r.time = e.Seq, e.Time
	if err := checkCause(e); err != nil {
		return err
	}
	if err := r.codec.header.checkChange(e); err != nil {
		return err
	}
	return r.checkNode(e)
}

// checkCause checks that e has a known action. A step must have exactly one of the causes that its
// action allows, and any other event none.
func checkCause(e *Event) error {
	allowed, known := causes[e.Action]
	if !known {
		return fmt.Errorf("unknown action %q", e.Action)
	}
	found := causesOf(e)
	hasOneAllowed := bits.OnesCount8(uint8(found)) == 1 && found&allowed == found
	needsAndHasNone := allowed == 0 && found == 0
	if !hasOneAllowed && !needsAndHasNone {
		return fmt.Errorf("%s requires %v, but has %v", e.Action, allowed, found)
	}
	if e.Message != nil && e.Action != ReceiveAction(e.Message.Message) {
		return fmt.Errorf("action does not match the message: got %s, want %s",
			e.Action, ReceiveAction(e.Message.Message))
	}
	if err := checkTimer(e); err != nil {
		return err
	}
	return checkFields(e)
}

// causesOf returns the causes whose fields are set in e.
func causesOf(e *Event) (found cause) {
	for _, c := range []struct {
		is  bool
		bit cause
	}{{e.Durable != nil, byDurable}, {e.Message != nil, byMessage}, {e.Timer != nil, byTimer},
		{e.Command != nil, byCommand}, {e.Member != 0, byMember}, {e.Read != 0, byRead}} {
		if c.is {
			found |= c.bit
		}
	}
	return found
}

// checkTimer checks that e's timer can cause its action.
func checkTimer(e *Event) error {
	t := e.Timer
	switch {
	case t == nil:
		return nil
	case !slices.Contains(timerKindsOf[e.Action], t.Kind):
		return fmt.Errorf("timer %v cannot cause %s, only %v can", t.Kind, e.Action, timerKindsOf[e.Action])
	case t.Slot != 0 && e.Action != "CommanderSendAccept" && e.Action != "ReplicaWriteCheckpoint":
		return fmt.Errorf("timer of %s must not have a slot, but has %d", e.Action, t.Slot)
	case t.Request != Request{} && e.Action != "RequesterSendInvoke":
		return fmt.Errorf("timer of %s must not have a request, but has %v", e.Action, t.Request)
	}
	return nil
}

// checkFields checks the fields that only some actions have.
func checkFields(e *Event) error {
	step := e.IsStep()
	namesMessage := e.Action == Lose || e.Action == Duplicate
	needsNode := step || e.Action == Crash || e.Action == Wipe
	forbidsNode := namesMessage || e.Action == End
	hasEffects := len(e.Writes)+len(e.Sent)+len(e.Answers) > 0 || e.Left != 0
	allowsText := e.Action == Lose || e.Action == Crash || e.Action == Fault || e.Action == End
	hasStrayText := e.Text != "" && !allowsText
	lacksReason := e.Text == "" && e.Action == Lose
	switch {
	case !step && hasEffects:
		return fmt.Errorf("%s is not a step, and cannot have effects", e.Action)
	case (e.ID != 0) != namesMessage:
		return fmt.Errorf("%s has message ID %d: Lose and Duplicate require one, and no other event has one",
			e.Action, e.ID)
	case hasStrayText || lacksReason:
		return fmt.Errorf("%s has text %q: Lose requires one, and only Crash, Fault and End may also have one",
			e.Action, e.Text)
	case e.DeferVote && e.Action != "ReplicaAskMissing":
		return fmt.Errorf("%s cannot defer a vote; only ReplicaAskMissing can", e.Action)
	case e.Node == 0 && needsNode:
		return fmt.Errorf("%s requires a node", e.Action)
	case e.Node != 0 && forbidsNode:
		return fmt.Errorf("%s must not have a node, but has %v", e.Action, e.Node)
	}
	return nil
}

// checkChange checks the reason of a Lose, and the Change of a Fault: the links that it cuts, or
// how it slows a node or its clock.
func (h *Header) checkChange(e *Event) error {
	cutsLinks := e.Change.Cut != nil
	cutsAndChangesSpeed := cutsLinks && e.Change.SlowUntil+time.Duration(e.Change.Rate) > 0
	switch {
	case !h.Before(versionWithLossReasons) && e.Action == Lose && !slices.Contains(lossReasons, e.Text):
		return fmt.Errorf("unknown reason %q: must be one of %q", e.Text, lossReasons)
	case e.Change == Change{}:
		return nil
	case e.Action != Fault:
		return fmt.Errorf("%s cannot change the network or a clock; only Fault can", e.Action)
	case (e.Node == 0) != cutsLinks || cutsAndChangesSpeed:
		return fmt.Errorf("a Fault either cuts links, or names a node and changes its speed: got %+v at %v",
			e.Change, e.Node)
	case !cutsLinks:
		return nil
	}
	links := *e.Change.Cut
	for i, l := range links {
		connectsTwo := l.From != l.To && slices.Contains(h.Nodes, l.From) && slices.Contains(h.Nodes, l.To)
		ascends := i == 0 || links[i-1].less(l)
		if !connectsTwo || !ascends {
			return fmt.Errorf("cut links must connect two of %v and be sorted: %v", h.Nodes, links)
		}
	}
	return nil
}

func (l Link) less(other Link) bool {
	if l.From != other.From {
		return l.From < other.From
	}
	return l.To < other.To
}

// checkNode checks that e is possible in the lifecycle state of its node.
func (r *Reader) checkNode(e *Event) error {
	if e.Node == 0 {
		return nil
	}
	n, ok := r.nodes[e.Node]
	if !ok {
		return fmt.Errorf("node %v is not one of %v", e.Node, r.codec.header.Nodes)
	}
	switch {
	case e.Action == Fault:
		return nil
	case e.Action == Start:
		if n.Up {
			return fmt.Errorf("%v starts while it is already running", e.Node)
		}
	case !n.Started:
		return fmt.Errorf("%v has no Start before this %s", e.Node, e.Action)
	case e.Action == Wipe && n.Up:
		return fmt.Errorf("%v is wiped while it is running", e.Node)
	case e.Action != Wipe && !n.Up:
		return fmt.Errorf("%v is down, and must start before %s", e.Node, e.Action)
	case n.Torn && e.Action != Crash:
		return fmt.Errorf("%v left messages unsent, and must crash before %s", e.Node, e.Action)
	}
	n.Follow(e)
	if e.Durable != nil {
		n.disk = e.Durable.Disk
	}
	return nil
}

// checkMessages follows the messages in flight: e may deliver, lose or duplicate only one of those,
// and adds the messages that it sends.
func (r *Reader) checkMessages(e *Event) (err error) {
	if e.Action == End {
		return r.checkEnd(e)
	}
	// e.original becomes the message as it was sent.
	if e.original, err = r.messages.Fate(e); err != nil {
		return err
	}
	if r.codec.header.Before(versionWithDisksInVotes) {
		r.addDisksToVotes(e)
	}
	if err := r.checkDelivered(e); err != nil {
		return err
	}
	return r.checkSent(e)
}

// checkDelivered checks that the message that e delivers, if any, is addressed to e's node.
func (r *Reader) checkDelivered(e *Event) error {
	if e.Message == nil {
		return nil
	}
	if r.codec.header.IsCopied(&e.original) {
		e.original.To = e.Node // A learner gets copies of what a leader sends to itself.
	}
	if e.Message.To != e.Node {
		return fmt.Errorf("%v receives a message addressed to %v", e.Node, e.Message.To)
	}
	return nil
}

// checkSent checks the messages that e sends, and records them. The first e.Left are in flight.
func (r *Reader) checkSent(e *Event) error {
	if e.Left < 0 || e.Left > len(e.Sent) {
		return fmt.Errorf("left is %d, but the step sent %d messages", e.Left, len(e.Sent))
	}
	for i := range e.Sent {
		m := &e.Sent[i]
		if r.nodes[m.To] == nil {
			return fmt.Errorf("message to a node that is not one of %v: %v", r.codec.header.Nodes, m.Envelope)
		}
		if err := r.messages.Send(m.ID, m.Envelope, i < e.Left); err != nil {
			return err
		}
	}
	return nil
}

// addDisksToVotes completes the votes in an event of an old trace, which lack their sender's disk.
// A vote gets that disk when it is sent, and has the same disk when it is delivered.
func (r *Reader) addDisksToVotes(e *Event) {
	if e.Message != nil {
		disk, _ := diskOf(e.original.Message)
		setDisk(&e.Message.Envelope, disk)
	}
	for i := range e.Sent {
		setDisk(&e.Sent[i].Envelope, r.nodes[e.Node].disk)
	}
}

// setDisk sets the disk in a Promise or Accepted, and leaves any other message alone.
func setDisk(e *paxos.Envelope, disk paxos.DiskID) {
	switch m := e.Message.(type) {
	case paxos.Promise:
		m.Disk = disk
		e.Message = m
	case paxos.Accepted:
		m.Disk = disk
		e.Message = m
	}
}

// diskOf returns the disk in a Promise or Accepted, and whether m is one of them.
func diskOf(m paxos.Message) (disk paxos.DiskID, isVote bool) {
	switch m := m.(type) {
	case paxos.Promise:
		return m.Disk, true
	case paxos.Accepted:
		return m.Disk, true
	}
	return 0, false
}

func (r *Reader) checkEnd(e *Event) error {
	r.ended = true
	if want := r.messages.InFlight(); !slices.Equal(want, e.InFlight) {
		return fmt.Errorf("messages in flight at the end: got %v, want %v", e.InFlight, want)
	}
	for _, a := range r.codec.header.Nodes {
		if r.nodes[a].Torn {
			return fmt.Errorf("%v left messages unsent, and must crash before %s", a, e.Action)
		}
	}
	return nil
}
