package line

import "multipaxos/internal/ddmin"

// shorten simplifies the cluster and deletes moves, as long as the line shows as much.
func (s *Search) shorten(best *Trial) Line {
	rank := s.rank(best)
	try := func(l Line) bool {
		if !s.hasBudget() || l.String() == best.String() {
			return false
		}
		t := s.run(l)
		isBetter := s.rank(t) >= rank && t.weight() < best.weight()
		if isBetter {
			best = t
		}
		return isBetter
	}
	for before := (*Trial)(nil); best != before; {
		before = best
		size, variant, settings := best.Cluster[:1], best.Cluster[1:2], best.Cluster[2:]
		for _, cluster := range []string{"2b00", "3b00", size + "b00", size + variant + "00", "3" + variant + settings} {
			try(best.on(cluster))
		}
		ddmin.ReduceBackward(best.Moves, s.hasBudget, func(moves []string) ([]string, bool) {
			return moves, try(best.with(moves))
		})
		if best.FailsInRecovery() { // one more move may do the work of the recovery
			_ = try(best.with(best.Moves, []string{"."})) || try(best.with(best.Moves, []string{"1b"}))
		}
		for i := 0; i+2 <= len(best.Moves); i++ { // two moves may undo each other, or do the work of one
			head, tail := best.Moves[:i], best.Moves[i+2:]
			_ = try(best.with(head, tail)) || try(best.with(head, []string{"."}, tail))
		}
	}
	return best.Line
}
