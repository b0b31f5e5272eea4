package env

import (
	"slices"
	"strings"

	"multipaxos/impl/internal/fullsim/plan"
)

// Situation returns what the member is doing. It is valid at the end of a turn.
func (s *Server) Situation() plan.Situation {
	names := make([]string, 0, 16)
	for stage := range s.Stages.All {
		names = append(names, string(stage))
	}
	s.Probe.Backlog(func(name string, size int) {
		// Counts of bytes repeat other counts, or describe the inbox, which fills by chance.
		if size > 0 && !strings.HasSuffix(name, " bytes") {
			names = append(names, name)
		}
	})
	if !s.Status.Joined {
		names = append(names, "joining")
	}
	if s.Status.Removed {
		names = append(names, "removed")
	}
	if s.HasStore {
		names = append(names, "store")
	}
	return plan.SituationOf(names)
}

// StagesOf returns the stages of a member that is in a situation.
func StagesOf(situation plan.Situation) (set StageSet) {
	for _, name := range situation.Names() {
		if i := slices.Index(plan.Stages, plan.Stage(name)); i >= 0 {
			set |= 1 << i
		}
	}
	return set
}
