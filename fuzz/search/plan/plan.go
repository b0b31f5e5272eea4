// Package plan generates runs of the protocol simulator from whole episodes: an election, a
// command that reaches only some nodes, a crash and restart, a node that catches up.
//
// Most bugs of a consensus protocol need several of these in sequence, each on another quorum that
// has missed something. A scheduler that picks single events at random rarely gets that far. (Twins
// also varies the leader and the partition from round to round: Bano et al., Twins: BFT Systems
// Made Robust, OPODIS 2021.)
//
// A [Plan] lists the episodes of a run, each as a random seed. An episode's choices refer to the
// state in which it begins, such as "the leader" or "a majority", so it stays meaningful when the
// episodes before it are changed.
//
// Ordinary plans aim at variety, to find a wrong step: one that the specification forbids.
// Adversarial plans keep a slot contested and then challenge its decision, to turn a wrong step
// into a response that a client can see. Split plans have the same aim, with partitions in which
// both sides go on working.
//
// A plan plays one episode after another, so a read, a snapshot, a membership change and an
// election seldom overlap. The walks of package episode do that.
package plan

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"sort"

	"multipaxos/fuzz/episode"
	"multipaxos/fuzz/episode/steer"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
)

// A Plan determines a run: a cluster, and the episodes that it goes through. Playing a plan yields
// acts, which are the simulator's single choices, such as the delivery of one message.
type Plan struct {
	Cluster      runs.Run // the cluster and its checks; its acts, if any, come before the episodes
	Style        uint32   // selects the kinds of faults, and how the cluster bootstraps
	Episodes     []uint32 // the seed of each episode
	SkipRecovery bool     // the run skips its recovery, the final period without faults
	Split        bool     // each episode is a partition: see NewSplit

	MaxOperations int // limits the clients' calls, unless it is 0

	// SkipEnds leaves Run.Ends, the state after each episode, empty. That saves time.
	SkipEnds bool

	// Challenge, unless it is 0, makes the plan adversarial and is the seed of its last episode.
	Challenge uint32

	// Sequel gives an adversarial plan the episodes of sequel.go, which assume less about the
	// design.
	Sequel bool

	// Turnover gives an adversarial plan the episodes of turnover.go, which change the membership.
	Turnover bool
}

// IsAdversarial reports whether the plan tries to get a slot decided twice.
func (p Plan) IsAdversarial() bool { return p.Challenge != 0 }

// DrawChallenge returns a Challenge that makes a plan adversarial.
func DrawChallenge(r *rand.Rand) uint32 { return 1 | r.Uint32() }

// maxEpisodes is the length of the longest plan.
const maxEpisodes = 48

// spareCalls is the number of extra operations of a plan without a recovery, so that its last
// episodes do not run out of calls. Other plans get none, because clients would make the remaining
// calls during the recovery.
const spareCalls = 64

// New returns a plan without episodes, for a bank cluster that the seed determines.
func New(seed uint32) Plan {
	dice := steer.NewDice(uint64(seed))
	cluster := episode.RandomCluster(dice)
	return Plan{Cluster: cluster, Style: dice.Random.Uint32()}
}

// Decode returns the plan for a fuzzer's input: four bytes for New, and four for each episode. A
// fuzzer that overwrites, inserts, removes or swaps a few bytes thus does so with whole episodes.
func Decode(input []byte) Plan {
	var seeds []uint32
	for chunk := range slices.Chunk(input[:min(len(input), 4*(1+maxEpisodes))], 4) {
		var padded [4]byte
		copy(padded[:], chunk)
		seeds = append(seeds, binary.BigEndian.Uint32(padded[:]))
	}
	if len(seeds) == 0 {
		return New(0)
	}
	p := New(seeds[0])
	p.Episodes = seeds[1:]
	return p
}

// Extend returns the plan with its first keep episodes, and then n random ones.
func (p Plan) Extend(r *rand.Rand, keep, n int) Plan {
	p.Episodes = slices.Clone(p.Episodes[:min(keep, len(p.Episodes))])
	for range min(n, maxEpisodes-len(p.Episodes)) {
		p.Episodes = append(p.Episodes, r.Uint32())
	}
	return p
}

// Mutate returns the plan with episode i replaced or removed, or with a new one before it.
func (p Plan) Mutate(r *rand.Rand, i int) Plan {
	p.Episodes = slices.Clone(p.Episodes)
	switch how := r.IntN(3); {
	case i >= len(p.Episodes):
		return p.Extend(r, i, 1)
	case how == 0 && len(p.Episodes) < maxEpisodes:
		p.Episodes = slices.Insert(p.Episodes, i, r.Uint32())
	case how == 1:
		p.Episodes = slices.Delete(p.Episodes, i, i+1)
	default:
		p.Episodes[i] = r.Uint32()
	}
	return p
}

// A Run is the result of [Plan.Run], and so an outcome, unlike a runs.Run, which describes what to
// do. Its Outcome.Run is the list of acts that repeats it without the plan.
type Run struct {
	*runs.Outcome
	Ends []End // one for each episode that was completed
}

// EpisodeOf returns the index of the episode in which an event of the trace happened. After the end
// of the faults, that is the number of episodes.
func (r *Run) EpisodeOf(event uint64) int {
	return sort.Search(len(r.Ends), func(i int) bool { return r.Ends[i].Event >= event })
}

// AsRun returns the plan as a run. It adds operations for the episodes to those of the cluster.
func (p Plan) AsRun() runs.Run {
	run := p.Cluster
	run.Operations = min(runs.MaxOperations, run.Operations+1+len(p.Episodes)*5/4)
	if p.SkipRecovery {
		run.Operations = min(runs.MaxOperations, run.Operations+spareCalls)
	}
	if p.MaxOperations != 0 {
		run.Operations = min(run.Operations, p.MaxOperations)
	}
	p.SkipEnds = true // the caller cannot reach this player, and so cannot read its Ends
	run.Record = true
	run.NewScheduler = func() sim.Scheduler { return p.newPlayer() }
	return run
}

func (p Plan) newPlayer() *player {
	player := &player{plan: p, Dice: steer.NewDice(0), copies: map[uint64]bool{}}
	player.Follow(player.play)
	return player
}

// Run does the plan's run, and also returns the state after each episode. The player collects
// those states, so Run replaces the player of AsRun by one that it can read afterwards.
func (p Plan) Run() (*Run, error) {
	player := p.newPlayer()
	o, err := p.AsRun().By(player).Do(nil)
	if err != nil {
		return nil, err
	}
	return &Run{Outcome: o, Ends: player.ends}, nil
}
