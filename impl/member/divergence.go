package member

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
)

// DefaultCompareEvery is the default of Options.CompareEvery.
const DefaultCompareEvery = 30 * time.Second

// divergenceDetector finds replicas whose states differ although they applied the same commands.
// That happens if their binaries differ, the state machine is not deterministic, or memory fails.
//
//	leader       proposes the control entry "compare"
//	each member  forks its state after that slot, and checksums it in the background
//	each member  proposes a control entry with the slot and its checksum
//
// Control entries (batch.Mark) change no state, and older binaries ignore them.
type divergenceDetector struct {
	*nodeContext
	interval   time.Duration
	background taskRunner
	propose    func(batch.Command)

	lastRound   time.Time // start of the last comparison, or of this process
	lastApplied uint64    // commands applied at that time

	slot      paxos.Slot               // the latest comparison covers the slots below this one
	checksums map[paxos.Address]uint32 // reported in that comparison
	pending   time.Time                // arrival of the first checksum not yet evaluated, or zero
	divergent []paxos.Address
	logged    []paxos.Address // divergent members already logged in this comparison
}

// stateChecksum is the checksum of a state after the slots below slot.
type stateChecksum struct {
	slot paxos.Slot
	sum  uint32
}

const compareEntry = "compare"

func newDivergenceDetector(ctx *nodeContext, o *Options, background taskRunner,
	propose func(batch.Command)) *divergenceDetector {
	return &divergenceDetector{nodeContext: ctx, interval: cmp.Or(o.CompareEvery, DefaultCompareEvery),
		background: background, propose: propose}
}

// publishChecksum proposes this member's checksum.
func (d *divergenceDetector) publishChecksum(c stateChecksum) {
	d.propose(batch.Mark(fmt.Sprintf("state %d %v %x", c.slot, d.self, c.sum)))
}

func (d *divergenceDetector) wantsState(*paxos.Replica) bool { return true }

// handleControlEntry records a reported checksum, and ignores all other entries.
func (d *divergenceDetector) handleControlEntry(text string) {
	var c stateChecksum
	var from paxos.Address
	if _, err := fmt.Sscanf(text, "state %d N%d %x", &c.slot, &from, &c.sum); err == nil {
		d.recordChecksum(from, c)
	}
}

// startChecksum checksums a state in the background.
func (d *divergenceDetector) startChecksum(state *capturedState) {
	d.lastRound = d.now
	d.background(func() input {
		sum := crc32.New(castagnoli)
		_ = state.write(sum)
		return input{event: stateChecksum{state.slot, sum.Sum32()}}
	})
}

// tick starts a comparison if this member leads and one is due, and evaluates the checksums that
// have arrived. An idle cluster compares nothing.
func (d *divergenceDetector) tick(applied uint64, leading bool, members int) {
	if d.lastRound.IsZero() {
		d.lastRound = d.now
	}
	if leading && d.interval > 0 && d.now.Sub(d.lastRound) >= d.interval {
		if d.lastRound = d.now; applied != d.lastApplied {
			d.lastApplied = applied
			d.propose(batch.Mark(compareEntry))
		}
	}
	if !d.pending.IsZero() && (len(d.checksums) >= members || d.now.Sub(d.pending) > d.interval/3) {
		d.evaluate()
	}
}

// recordChecksum records a member's checksum. A lagging member reports late, and is then compared
// with the others.
func (d *divergenceDetector) recordChecksum(from paxos.Address, c stateChecksum) {
	switch {
	case c.slot < d.slot:
		return
	case c.slot > d.slot:
		d.slot, d.checksums, d.logged = c.slot, map[paxos.Address]uint32{}, nil
	}
	d.checksums[from] = c.sum
	if d.pending.IsZero() {
		d.pending = d.now
	}
}

// evaluate finds the members whose checksum is not the most common one. In a tie these are all
// members, because nobody knows which state is wrong.
func (d *divergenceDetector) evaluate() {
	d.pending = time.Time{}
	counts := map[uint32]int{}
	for _, sum := range d.checksums {
		counts[sum]++
	}
	most := slices.Max(slices.Collect(maps.Values(counts)))
	var common []uint32
	for sum, n := range counts {
		if n == most {
			common = append(common, sum)
		}
	}
	d.divergent = nil
	for _, a := range slices.Sorted(maps.Keys(d.checksums)) {
		if len(common) > 1 || d.checksums[a] != common[0] {
			d.divergent = append(d.divergent, a)
		}
	}
	if len(d.divergent) > 0 && !slices.Equal(d.divergent, d.logged) {
		d.logged = d.divergent
		d.log.Error("members hold different states: check for different binaries, nondeterminism or bad memory",
			"slot", d.slot-1, "differ", fmt.Sprint(d.divergent), "compared", len(d.checksums))
	}
}

func (d *divergenceDetector) fillStatus(s *Status) {
	s.Compared, s.Differ = max(d.slot, 1)-1, d.divergent
}
