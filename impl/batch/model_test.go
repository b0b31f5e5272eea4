package batch

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var seeds = flag.Int("seeds", 60, "how many sequences TestRandomSequences runs")

// TestRandomSequences compares a Machine with a plain model of the package's documentation. The
// sequences mix commands, retries, control entries and malformed batches with all ways to take and
// restore a snapshot, some of which fail halfway.
func TestRandomSequences(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(*seeds) {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { newSequence(t, seed, seen).run() }) {
			return
		}
	}
	for _, event := range []string{"executed", "forgotten", "withdrawn", "key reused", "literal", "session evicted",
		"response evicted", "stopped", "restored", "restore failed"} {
		require.True(t, seen[event] > 0 || len(seen) == 0 || *seeds < 60, "no sequence had: %s", event)
	}
}

// A model is the replicated state of a Machine.
type model struct {
	protocol      int
	seed, version uint64
	opened, clock uint64
	sessions      map[uint64]*modelSession
	order         []modelUse // oldest first; all but the last use of a session are obsolete
	count         int        // commands of the inner machine
}

type modelUse struct{ id, at uint64 }

type modelSession struct {
	usedAt, low, evicted uint64
	responses            map[uint64]modelResponse
}

type modelResponse struct {
	Answer
	input    string
	anyInput bool
}

func (m model) clone() model {
	m.sessions, m.order = maps.Clone(m.sessions), slices.Clone(m.order)
	for id, s := range m.sessions {
		copied := *s
		copied.responses = maps.Clone(s.responses)
		m.sessions[id] = &copied
	}
	return m
}

func (m *model) use(id uint64) {
	m.clock++
	m.sessions[id].usedAt, m.order = m.clock, append(m.order, modelUse{id, m.clock})
}

func (m *model) isCurrent(u modelUse) bool {
	return m.sessions[u.id] != nil && m.sessions[u.id].usedAt == u.at
}

// nthID returns the ID of a session. Replicas of all releases must agree on it.
func (m *model) nthID(n uint64, member bool) uint64 {
	switch id := (m.seed + n*0x9e3779b97f4a7) % (1 << 52); {
	case m.protocol == 1:
		return n
	case member:
		return 1<<62 + id
	default:
		return 1<<52 + id
	}
}

func responseCost(output string) int { return min(40+len(output), 4<<20) }

func (m *model) cachedBytes() (total int) {
	for _, s := range m.sessions {
		for _, r := range s.responses {
			total += responseCost(r.Output)
		}
	}
	return total
}

// makeRoom evicts responses for one of the given cost, and reports whether it had to.
func (m *model) makeRoom(cost int) bool {
	total := cost + m.cachedBytes()
	if m.protocol == 1 || total <= 16<<20 {
		return false
	}
	for _, u := range m.order {
		if s := m.sessions[u.id]; m.isCurrent(u) {
			for _, seq := range slices.Sorted(maps.Keys(s.responses)) {
				if total > 12<<20 {
					total, s.evicted = total-responseCost(s.responses[seq].Output), max(s.evicted, seq)
					delete(s.responses, seq)
				}
			}
		}
	}
	return true
}

// probe is an inner machine that logs the calls that change it. An input starts with what it does.
type probe struct {
	calls   *[]string
	highest uint64
	count   int
	padding int // bytes at the end of its snapshot
	passes  int // calls of the functions that Stream has returned
}

var filler = strings.Repeat("x", 5<<20)

// outputOf returns the output of the count-th command.
func outputOf(input string, count int) string {
	switch verb, argument, _ := strings.Cut(input, " "); {
	case strings.HasPrefix(verb, "panic"), verb == "mimic": // a reused key may have a longer input
		return paxos.MachineFailed
	case verb == "fill":
		size, _ := strconv.Atoi(argument)
		return filler[:size]
	}
	return fmt.Sprint(count, " ", len(input))
}

func (p *probe) Apply(input string) string {
	*p.calls = append(*p.calls, input)
	if p.count++; strings.HasPrefix(input, "panic") {
		panic(input)
	} else if strings.HasPrefix(input, "halt") {
		Halt(io.ErrShortWrite)
	}
	return outputOf(input, p.count)
}

func (p *probe) Snapshot() string { return fmt.Sprint(p.count, " ", filler[:p.padding], ".") }

func (p *probe) Restore(snapshot string) (err error) {
	number, rest, _ := strings.Cut(snapshot, " ")
	if rest != filler[:p.padding]+"." {
		return errors.New("truncated")
	}
	*p.calls = append(*p.calls, "Restore")
	p.count, err = strconv.Atoi(number)
	return err
}

func (p *probe) Versions() (lowest, highest uint64) { return 1, p.highest }
func (p *probe) Begin(version uint64)               { *p.calls = append(*p.calls, fmt.Sprint("Begin ", version)) }

type forkingProbe struct{ *probe }

func (p forkingProbe) Fork() func() string {
	copied, called := *p.probe, false
	return func() string {
		if called {
			panic("the fork is used twice")
		}
		called = true
		return copied.Snapshot()
	}
}

type streamingProbe struct{ *probe }

func (p streamingProbe) Stream() func(io.Writer) error {
	copied := *p.probe
	return func(w io.Writer) error {
		p.passes++
		return WriteText(w, copied.Snapshot())
	}
}

// RestoreFrom stops at the last byte of the snapshot, so it never sees an error that follows.
func (p streamingProbe) RestoreFrom(r io.Reader) error {
	text, err := bufio.NewReader(r).ReadString('.')
	if err != nil {
		return err
	}
	return p.Restore(text)
}

// A viewingProbe has views whose methods may fail.
type viewingProbe struct {
	streamingProbe
	views *viewFaults
}

type viewFaults struct {
	open   int
	method string // the one that fails, or ""
	panics bool
}

func (f *viewFaults) call(method string) error {
	if method != f.method {
		return nil
	}
	if f.panics {
		panic(io.ErrClosedPipe)
	}
	return io.ErrClosedPipe
}

func (p viewingProbe) View() (View, error) {
	if err := p.views.call("View"); err != nil {
		return nil, err
	}
	p.views.open++
	write := p.Stream()
	return funcView{
		write: func(w io.Writer) error { return errors.Join(write(w), p.views.call("WriteSnapshot")) },
		close: func() error {
			p.views.open--
			return p.views.call("Close")
		},
	}, nil
}

// A vault is a Keeper whose files may turn out to be corrupt when they are read to the end.
type vault struct {
	texts   map[string]string
	open    int
	corrupt bool
	err     error // returned by the write function in the last call to Keep
}

func (v *vault) Keep(write func(io.Writer) error) string {
	reference := fmt.Sprint("reference ", len(v.texts))
	var text strings.Builder
	v.err = write(&text) // only once, because that closes the view
	v.texts[reference] = text.String()
	return reference
}

func (v *vault) OpenState(machine string) (io.ReadCloser, error) {
	text, ok := v.texts[machine]
	if !ok {
		return nil, nil
	}
	var r io.Reader = strings.NewReader(text)
	if v.open++; v.corrupt {
		r = io.MultiReader(r, iotest.ErrReader(io.ErrNoProgress))
	}
	return struct {
		io.Reader
		io.Closer
	}{r, v}, nil
}

func (v *vault) Close() error {
	v.open--
	return nil
}

// A sequence is one run of a Machine beside its model.
type sequence struct {
	*testing.T
	*rand.Rand
	seen map[string]int

	kind, padding int // of the inner machines
	views         viewFaults
	largeOutputs  bool
	reordered     bool   // see reorderedCommand
	vault         *vault // nil: no Keeper

	machine            *Machine
	model              model
	executed, upgrades uint64
	got, want          []string // the calls to the inner machine and to the Watcher

	ids       []uint64 // sessions that were opened, also in states that a restore has replaced
	sent      []Command
	lastSeq   map[uint64]uint64
	snapshots []savedSnapshot
}

// A savedSnapshot is read only later, when the machine has gone on.
type savedSnapshot struct {
	model model
	text  func() string
}

const highestVersion = 4

func newSequence(t *testing.T, seed uint64, seen map[string]int) *sequence {
	s := &sequence{T: t, Rand: rand.New(rand.NewPCG(seed, 0)), seen: seen, lastSeq: map[uint64]uint64{},
		model: model{protocol: 1, version: 1, sessions: map[uint64]*modelSession{}}, largeOutputs: seed%10 == 9}
	s.reordered = seed%20 == 19
	s.kind, s.padding = s.IntN(4), []int{0, 100, 32<<10 - 3, 70_000, 1<<20 + 5}[s.IntN(5)]
	if s.kind > 0 && s.IntN(2) == 0 || s.kind == 3 {
		s.vault = &vault{texts: map[string]string{}}
	}
	s.replaceMachine(highestVersion)
	if s.IntN(3) > 0 {
		s.bootstrap()
	}
	return s
}

func (s *sequence) replaceMachine(highest uint64) {
	p := &probe{calls: &s.got, highest: highest, padding: s.padding}
	viewer := viewingProbe{streamingProbe{p}, &s.views}
	s.machine = New([]paxos.Machine{p, forkingProbe{p}, streamingProbe{p}, viewer}[s.kind])
	s.executed, s.upgrades, s.want = 0, 0, append(s.want, "Begin 1")
	s.machine.Watch(Watcher{
		Marked: func(texts []string) { s.got = append(s.got, fmt.Sprint("Marked ", texts)) },
		Failed: func(input string, reason any) { s.got = append(s.got, fmt.Sprint("Failed ", input, reason)) },
	})
	if s.vault != nil {
		s.machine.KeepIn(s.vault)
	}
}

func (s *sequence) bootstrap() {
	m := &s.model
	m.protocol, m.seed = 2, s.Uint64()
	if s.IntN(2) == 0 {
		require.NoError(s, s.machine.Bootstrap(m.seed, 0, nil))
		return
	}
	if m.version, m.count = 1+s.Uint64N(2), s.IntN(100); m.version > 1 {
		s.want = append(s.want, "Begin 2")
	}
	backup := (&probe{count: m.count, padding: s.padding}).Snapshot()
	require.NoError(s, s.machine.Bootstrap(m.seed, m.version, strings.NewReader(backup)))
	s.want = append(s.want, "Restore")
}

func (s *sequence) run() {
	s.takeSnapshot()
	for range 100 {
		switch choice := s.IntN(300); {
		case choice == 0: // all but the last few sessions are evicted
			s.apply(make([]Command, MaxSessions-1-s.IntN(4)))
		case choice < 15:
			s.takeSnapshot()
		case choice < 25:
			s.restore(s.snapshots[max(0, len(s.snapshots)-1-s.IntN(2))])
		case choice < 35:
			s.applyMalformed()
		default:
			commands := make([]Command, s.IntN(6))
			for i := range commands {
				commands[i] = s.nextCommand()
			}
			s.apply(commands)
		}
		s.compare()
	}
}

func (s *sequence) nextCommand() Command {
	switch choice := s.IntN(100); {
	case choice < 3:
		return OpenMemberSession()
	case choice < 8 || len(s.ids) == 0:
		return Command{}
	case choice < 12:
		return Mark(strconv.Itoa(s.IntN(100)))
	case choice < 14:
		return Upgrade(1 + s.Uint64N(highestVersion) + s.Uint64N(8)/7)
	case choice < 15:
		return UpgradeSessions(s.Uint64())
	case choice < 45 && len(s.sent) > 0: // a retry, or a key that is used again
		c := s.sent[max(0, len(s.sent)-1-s.IntN(20))]
		if s.IntN(4) == 0 {
			c.Input = []string{"", c.Input + "!", strings.ToUpper(c.Input)}[s.IntN(3)]
		} else if s.IntN(4) == 0 {
			c.Low = c.Seq
		}
		return c
	}
	if s.reordered {
		return s.reorderedCommand()
	}

	c := Command{Session: s.ids[max(0, len(s.ids)-1-s.IntN(8))]}
	if s.IntN(30) == 0 {
		c.Session = s.model.nthID(s.model.opened+1, false)
	}
	// Numbers may be skipped, and may arrive late.
	s.lastSeq[c.Session] += []uint64{1, 1, 1, 2, 200, MaxAhead}[s.IntN(5)+s.IntN(30)/29]
	c.Seq = max(s.lastSeq[c.Session], 3) - s.Uint64N(4)/3*2
	c.Low = c.Seq - min(c.Seq-1, []uint64{0, 1, 3, 1000, MaxAhead - 1}[s.IntN(5)])
	switch choice := s.IntN(300); {
	case choice == 0:
		c.Input = "halt"
	case choice < 30:
		c.Input = []string{"panic", "mimic", "", "fill 0", "fill 70000", "say " + filler[:200]}[s.IntN(6)]
	case choice < 120 && s.largeOutputs:
		c.Input = fmt.Sprint("fill ", []int{1<<20 - 40, 2<<20 - 40, 4<<20 - 40, 5 << 20}[s.IntN(4)])
	default:
		c.Input = fmt.Sprint("say ", len(s.sent))
	}
	s.sent = append(s.sent, c)
	return c
}

// reorderedCommand returns a command of one of two sessions that acknowledge nothing. It may be far
// out of order, so its response may be cached after later ones have been evicted.
func (s *sequence) reorderedCommand() Command {
	session := s.ids[min(len(s.ids)-1, s.IntN(5)/4)]
	seq := 1 + uint64(len(s.sent)+s.IntN(30))
	size := []int{1<<20 - 40, 4<<20 - 40, 4<<20 - 40}[s.IntN(3)]
	c := Command{Session: session, Seq: seq, Low: 1, Input: fmt.Sprint("fill ", size)}
	s.sent = append(s.sent, c)
	return c
}

// expect executes a command on the model.
func (s *sequence) expect(c Command) Answer {
	m := &s.model
	if c.Session == 0 {
		m.opened++
		id := m.nthID(m.opened, c.Input != "")
		m.sessions[id] = &modelSession{}
		for m.use(id); len(m.sessions) > MaxSessions; m.order = m.order[1:] {
			if m.isCurrent(m.order[0]) {
				delete(m.sessions, m.order[0].id)
				s.seen["session evicted"]++
			}
		}
		return Answer{Output: strconv.FormatUint(id, 10)}
	}
	session := m.sessions[c.Session]
	if session == nil {
		return Answer{Status: Forgotten}
	}
	m.use(c.Session)
	session.low = max(session.low, c.Low)
	maps.DeleteFunc(session.responses, func(seq uint64, _ modelResponse) bool { return seq < session.low })
	switch cached, isCached := session.responses[c.Seq]; {
	case c.Seq < session.low:
		return Answer{Status: Withdrawn}
	case isCached && (cached.anyInput || cached.input == c.Input):
		return cached.Answer
	case isCached:
		return Answer{Status: KeyReused}
	case c.Seq <= session.evicted:
		return Answer{Status: Forgotten}
	}
	m.count++
	s.executed++
	a := Answer{Output: outputOf(c.Input, m.count)}
	if s.want = append(s.want, c.Input); strings.HasPrefix(c.Input, "panic") {
		s.want = append(s.want, "Failed "+c.Input+c.Input)
	} else if a.Output == paxos.MachineFailed && m.protocol == 2 {
		a.Status = Literal
	}
	if s.largeOutputs && m.makeRoom(responseCost(a.Output)) {
		s.seen["response evicted"]++
	}
	if session.responses == nil {
		session.responses = map[uint64]modelResponse{}
	}
	session.responses[c.Seq] = modelResponse{a, c.Input, m.protocol == 1 || c.Session >= 1<<62}
	return a
}

func (s *sequence) apply(commands []Command) {
	input := Encode(commands)
	decoded, err := Decode(input)
	require.NoError(s, err)
	require.True(s, slices.Equal(commands, decoded), "the batch decodes to other commands")
	output := s.machine.Apply(input)

	var want []Answer
	for _, c := range commands {
		isControl := c.Session >= 1<<64-2
		require.Equal(s, c.Session != 0 && !isControl, c.Applies())
		require.Equal(s, c.Session >= 1<<62 || c == OpenMemberSession(), c.Reserved())
		executed := s.executed
		if want = append(want, s.expect(c)); s.executed > executed && strings.HasPrefix(c.Input, "halt") {
			require.ErrorIs(s, s.machine.Err(), io.ErrShortWrite)
			require.Nil(s, s.machine.Stopped())
			s.replaceStopped()
			return
		}
	}
	if unsupported := s.expectControls(commands); unsupported != 0 {
		require.Equal(s, &ErrVersion{unsupported, 1, highestVersion}, s.machine.Stopped())
		s.replaceStopped()
		return
	}
	got, err := Answers(output, len(commands))
	require.NoError(s, err)
	for i, c := range commands {
		if got[i] != want[i] {
			s.Fatalf("command %d of session %d: got %v %.50q, want %v %.50q", c.Seq, c.Session, got[i].Status,
				got[i].Output, want[i].Status, want[i].Output)
		}
		if s.seen[got[i].Status.String()]++; c.Session == 0 && len(commands)-i < 6 && (len(commands) < 6 || i%2 == 0) {
			id, _ := strconv.ParseUint(got[i].Output, 10, 64)
			s.ids = append(s.ids, id)
		}
	}
	_, err = Answers(output, len(commands)+1)
	require.Error(s, err)
}

// expectControls applies the control entries of a batch to the model. It returns the version at
// which the machine stops, or 0.
func (s *sequence) expectControls(commands []Command) (unsupported uint64) {
	m, version := &s.model, s.model.version
	var texts []string
	for _, c := range commands {
		switch {
		case c == Mark(c.Input):
			texts = append(texts, c.Input)
		case c.Session == 0 || c.Applies():
		case c.Input == "":
			version = max(version, c.Seq)
		case m.protocol == 1:
			m.protocol = 2
			m.seed, _ = strconv.ParseUint(c.Input, 10, 64)
			s.upgrades++
		}
	}
	if version > highestVersion {
		return version
	} else if version > m.version {
		s.upgrades++
	}
	for m.version < version {
		m.version++
		s.want = append(s.want, fmt.Sprint("Begin ", m.version))
	}
	if texts != nil {
		s.want = append(s.want, fmt.Sprint("Marked ", texts))
	}
	return 0
}

// replaceStopped checks that a machine which has stopped executes nothing more, and restarts it.
func (s *sequence) replaceStopped() {
	s.seen["stopped"]++
	_, err := Answers(s.machine.Apply(Encode([]Command{{}, Mark("late")})), 2)
	require.Error(s, err)
	require.Error(s, s.machine.Err())
	s.replaceMachine(highestVersion)
	s.restore(s.snapshots[len(s.snapshots)-1])
}

// applyMalformed applies a batch whose valid beginning must have no effect.
func (s *sequence) applyMalformed() {
	commands := []Command{{}, s.nextCommand(), {Session: 1, Seq: 5, Low: 5, Input: "last"}}
	input := Encode(commands)
	switch last := &commands[2]; s.IntN(3) {
	case 0:
		input = input[:len(input)-1-s.IntN(6)]
	case 1:
		input = "\x02" + input[1:]
	default:
		last.Seq, last.Low = []uint64{5, 5 + MaxAhead, 4}[s.IntN(3)], 5
		if last.Seq == 5 {
			last.Low = 0
		}
		require.Error(s, last.Validate())
		input = Encode(commands)
	}
	require.Regexp(s, "^error invalid batch", s.machine.Apply(input))
}

// failToKeep checks that the Keeper learns of each failure of a view, and that the view is closed.
func (s *sequence) failToKeep() {
	open := s.views.open
	s.views.method = []string{"View", "WriteSnapshot", "Close"}[s.IntN(3)]
	s.views.panics = s.IntN(2) == 0
	s.machine.Fork()()
	require.ErrorContains(s, s.vault.err, io.ErrClosedPipe.Error(), "%+v", s.views)
	require.Equal(s, open, s.views.open)
	s.views.method = ""
}

func (s *sequence) takeSnapshot() {
	if s.kind == 3 {
		s.failToKeep()
	}
	if p, ok := s.machine.Inner().(streamingProbe); ok {
		before, view := p.passes, Freeze(s.machine)
		if s.IntN(2) == 0 {
			require.NoError(s, view.WriteSnapshot(io.Discard))
		}
		require.NoError(s, view.Close())
		require.Equal(s, before+1, p.passes, "one pass releases what Stream has acquired")
	}

	saved := savedSnapshot{model: s.model.clone()}
	switch choice := s.IntN(3); {
	case choice == 1 && s.kind == 2 && s.vault == nil:
		require.Nil(s, s.machine.Fork(), "without a Keeper, a fork needs an inner Forker")
		fallthrough
	case choice == 0 || s.kind == 0:
		require.True(s, s.kind > 0 || s.machine.Fork() == nil && s.machine.Stream() == nil)
		text := s.machine.Snapshot()
		saved.text = func() string { return text }
	case choice == 1:
		fork, text := s.machine.Fork(), ""
		saved.text = func() string {
			if text == "" {
				text = fork()
			}
			return text
		}
	default:
		write := Stream(s.machine)
		saved.text = func() string {
			text, err := Text(write)
			require.NoError(s, err)
			require.ErrorIs(s, write(&fullWriter{s.IntN(len(text))}), io.ErrShortWrite)
			return text
		}
	}
	s.snapshots = append(s.snapshots[max(0, len(s.snapshots)-1):], saved)
}

// A fullWriter fails once it has run out of room.
type fullWriter struct{ room int }

func (w *fullWriter) Write(b []byte) (int, error) {
	if w.room -= len(b); w.room < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

// restore restores a snapshot, often after an attempt that fails.
func (s *sequence) restore(saved savedSnapshot) {
	snapshot := saved.text()
	text, isReference := snapshot, false
	if s.vault != nil && s.vault.texts[snapshot] != "" {
		text, isReference = s.vault.texts[snapshot], true
	}
	if s.IntN(2) == 0 {
		s.failToRestore(saved.model.version, snapshot, text, isReference)
		s.replaceMachine(highestVersion)
	}
	begin := []string{fmt.Sprint("Begin ", saved.model.version), "Restore"}
	if s.IntN(2) == 0 {
		calls := len(s.got)
		require.NoError(s, s.machine.Restore(snapshot))
		if isReference && len(s.got) == calls { // it has just stored this state
			begin = nil
		}
	} else {
		require.NoError(s, s.machine.RestoreFrom(iotest.HalfReader(iotest.DataErrReader(strings.NewReader(text)))))
	}
	if s.want, s.model = append(s.want, begin...), saved.model.clone(); begin != nil {
		s.upgrades = 0
	}
	if s.seen["restored"]++; s.vault == nil {
		require.True(s, s.machine.Snapshot() == text, "a restored machine has another snapshot")
	}
}

func (s *sequence) failToRestore(version uint64, snapshot, text string, isReference bool) {
	s.seen["restore failed"]++
	calls, prefix := len(s.got), text[:s.IntN([]int{len(text), min(len(text), 60)}[s.IntN(2)])]
	switch choice := s.IntN(4); {
	case choice == 0 && version > 1:
		old := &probe{calls: new([]string), highest: version - 1}
		want := &ErrVersion{version, 1, version - 1}
		require.Equal(s, want, New(old).Restore(text))
		require.Equal(s, want, New(old).Bootstrap(1, version, strings.NewReader(text)))
	case choice == 1 && isReference:
		s.replaceMachine(highestVersion)
		calls, s.vault.corrupt = len(s.got), true
		require.ErrorIs(s, s.machine.Restore(snapshot), io.ErrNoProgress)
		s.got, s.vault.corrupt = s.got[:calls], false
		return
	case choice == 2:
		failing := io.MultiReader(strings.NewReader(prefix), iotest.ErrReader(io.ErrNoProgress))
		require.ErrorIs(s, s.machine.RestoreFrom(failing), io.ErrNoProgress)
	default:
		require.Error(s, s.machine.Restore(prefix))
	}
	s.got = s.got[:calls] // Begin may have been called
}

// compare compares everything that the machine reports with the model.
func (s *sequence) compare() {
	m, machine := &s.model, s.machine
	require.True(s, slices.Equal(s.want, s.got), "calls: got %.60q, want %.60q", s.got, s.want)
	s.got, s.want = s.got[:0], s.want[:0]
	seed, hasSeed := machine.SessionSeed()
	require.Equal(s, fmt.Sprint(m.protocol, m.protocol == 2, m.seed, m.version, m.opened, s.executed, s.upgrades, nil),
		fmt.Sprint(machine.SessionProtocol(), hasSeed, seed, machine.Version(), machine.Opened(), machine.Executed(),
			machine.Upgrades(), machine.Err()))
	// No snapshot holds this sum, so an error in it would set a restored replica apart much later.
	require.Equal(s, m.cachedBytes(), machine.sessions.bytes, "the size of the cached responses")
	require.True(s, s.vault == nil || s.vault.open == 0, "a kept snapshot is still open")
	for _, n := range []uint64{1, 1 + s.Uint64N(m.opened+1), m.opened, m.opened + 1} {
		for _, id := range []uint64{m.nthID(n, false), m.nthID(n, true)} {
			isOpen := m.sessions[id] != nil
			if n > 0 && (machine.hasSession(id) != isOpen || machine.Forgot(id) != (!isOpen && n <= m.opened)) {
				s.Fatalf("session %d of %d (open: %t): hasSession is %t, and Forgot %t", n, m.opened, isOpen,
					machine.hasSession(id), machine.Forgot(id))
			}
		}
	}
}
