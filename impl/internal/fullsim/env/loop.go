package env

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// An eventLoop is what the environment knows of a member's event loop. A turn is one iteration.
type eventLoop struct {
	loop         *Process // nil during the first turn
	Turns        int
	IdleTurns    int // without an input, since the last tick
	BetweenTurns bool
	InTurn       bool          // it has taken its inputs; false during the first turn
	TurnAt       time.Duration // when it last did
	stepsInTurn  int

	// It pays for processor time when it wakes up, and after each turn.
	inputs     int
	InputBytes int // the size of the waiting frames
	TurnBytes  int // the size of the last turn's frames
	debt       time.Duration

	Senders paxos.Addresses                     // who sent the waiting frames
	HeardAt [paxos.MaxAddress + 1]time.Duration // when it last took a frame from each peer

	// After the last turn, and after the one before.
	Status, PreviousStatus member.Status
	Stages, previousStages StageSet

	reportStage func(string) // calls addStage; a closure for each turn would be allocated
}

// InLoop reports whether the running process is the event loop.
func (s *Server) InLoop() bool { return s.w.Running == s.loop }

// beforeTurn takes the time that the event loop needs for its inputs.
func (s *Server) beforeTurn() {
	w := s.w
	s.BetweenTurns = false
	if s.inputs == 0 {
		s.IdleTurns++
	}

	cost := w.TurnTime + time.Duration(s.inputs)*w.InputTime + time.Duration(float64(s.InputBytes)*w.ByteTime)
	s.TurnBytes = s.InputBytes
	s.InputBytes = 0
	s.inputs = 0
	w.work(cost)

	// A large frame may be the last chunk of a snapshot: race it against storing another one.
	mayRace := s.TurnBytes > 50_000 && s.snapshotTasks > 0
	if mayRace && w.OneIn(2) {
		s.wakeTasks()
		w.work(w.UpTo(50 * time.Millisecond))
	}

	for _, n := range w.Nodes {
		if s.Senders.Has(n.ID) {
			s.HeardAt[n.ID] = w.Now
		}
	}
	for _, p := range s.Callers {
		p.Call.TakenAt = cmp.Or(p.Call.TakenAt, w.Now)
	}
	if !s.Node.Foreign {
		w.On.TurnBegan.emit(s)
	}
	s.Senders = 0
	s.inboxBytes = 0
	s.inboxCalls = 0
	s.InTurn = true
	s.TurnAt = w.Now
}

func (s *Server) afterStep() {
	n := s.Node
	n.Disk.Steps++
	if !n.Foreign && n.Replica() != nil {
		if l := s.Probe.Node().Leader; l != nil && l.Active {
			s.w.Node(n.ID).LedAt = s.w.Now
		}
		s.w.On.Stepped.emit(s)
	}

	// An endless turn never returns to the scheduler, so World.Step would not notice it.
	s.stepsInTurn++
	if s.stepsInTurn > 1_000_000 {
		s.w.On.Livelock.emit("an iteration of the event loop of " + n.String() + " does not end")
		s.w.waitUntil(Never)
	}
}

func (s *Server) afterTurn() {
	w := s.w
	w.alive()
	// A heartbeat is due every half timeout, and missed after three quarters at the earliest.
	if s.InTurn && w.Now-s.TurnAt > w.ShortestTimeout()/4 {
		w.SlowUntil = max(w.SlowUntil, w.Now)
	}
	s.loop = w.Running
	s.BetweenTurns = true
	s.InTurn = false
	s.stepsInTurn = 0
	s.Turns++
	w.Stats.Turns++

	if s.Node.Foreign {
		w.On.StrangerTurn.emit(s)
	} else {
		s.observeTurn()
		w.On.TurnEnded.emit(s)
	}

	debt := s.debt
	s.debt = 0
	w.work(debt)
}

func (s *Server) observeTurn() {
	w, d := s.w, s.Node.Disk
	d.Returned = d.Synced
	s.observeReportedVotes()

	l := s.Probe.Node().Leader
	leads := l != nil && l.Leads()
	if leads && w.Ballot.Less(l.BallotNum) {
		w.Ballot = l.BallotNum
		w.ChangedAt = w.Now
		w.ElectedAt = w.Now
		w.Stats.Leaders++
	}

	s.PreviousStatus = s.Status
	s.Status = s.Member.Status()
	s.observeStages()

	w.Slot = max(w.Slot, s.Status.Slot)
	if s.Status.Slot >= s.Node.AddedAt {
		s.Node.AddedAt = 0
	}
}

// observeReportedVotes records what the member tells its peers about its write-ahead log.
func (s *Server) observeReportedVotes() {
	d := s.Node.Disk
	if last := s.Probe.Votes().Last; last > d.Reported {
		d.Reported = last
		s.w.On.Reported.emit(d)
	}
}

// A StageSet has bit i set for plan.Stages[i].
type StageSet uint32

// Has reports whether a stage is in the set.
func (set StageSet) Has(stage plan.Stage) bool {
	return set != 0 && stage != plan.CheckpointReady && set>>slices.Index(plan.Stages, stage)&1 == 1
}

// All yields the stages in the set.
func (set StageSet) All(yield func(plan.Stage) bool) {
	for ; set != 0; set &= set - 1 {
		if !yield(plan.Stages[bits.TrailingZeros32(uint32(set))]) {
			return
		}
	}
}

// Entered returns the stages that began in the last turn.
func (s *Server) Entered() StageSet { return s.Stages &^ s.previousStages }

// Left returns the stages that ended in the last turn.
func (s *Server) Left() StageSet { return s.previousStages &^ s.Stages }

func (s *Server) observeStages() {
	s.previousStages = s.Stages
	s.Stages = 0
	if s.reportStage == nil {
		s.reportStage = func(stage string) { s.addStage(plan.Stage(stage)) }
	}

	s.Probe.Stages(s.reportStage)
	if _, idle := s.Probe.Machine(); !idle && s.Status.Joined {
		s.addStage(plan.Applying)
	}
	if s.Probe.Node().Stage() == paxos.StageLearner {
		s.addStage(plan.Learning)
	}
	if s.Status.Leads {
		s.addStage(plan.Leading)
	}
	if s.Status.Quarantined {
		s.addStage(plan.Quarantined)
	}
}

func (s *Server) addStage(stage plan.Stage) { s.Stages |= 1 << slices.Index(plan.Stages, stage) }
