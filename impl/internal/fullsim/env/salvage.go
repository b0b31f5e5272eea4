package env

import (
	"slices"
	"strings"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

var salvageDisks = simhook.Salvage.(func([]disk.Files, func() paxos.Machine, bool) (*member.Salvaged, error))

var salvageStores = simhook.SalvageStores.(func([]disk.Files, []store.Source, member.SalvageOptions,
	bool) (*member.Salvaged, error))

// A Salvage is one run of the salvage tool.
type Salvage struct {
	*member.Salvaged // may be nil if Err is not
	Err              error
	Copies           []*Disk
	Binary           uint64
	Machines         []*Machine // the instances that it has created
}

// Salvage salvages copies of data directories with some binary. It takes no time.
func (w *World) Salvage(binary uint64, copies ...*Disk) *Salvage {
	var files []disk.Files
	for _, d := range copies {
		files = append(files, d)
	}
	s := &Salvage{Copies: copies, Binary: binary}
	if slices.ContainsFunc(copies, func(d *Disk) bool { return d.HadStore }) {
		s.runWithStores(files, w.LowLimits)
		return s
	}
	s.Salvaged, s.Err = salvageDisks(files, func() paxos.Machine {
		machine := w.NewMachine(nil, binary)
		s.Machines = append(s.Machines, Unwrap(machine))
		return machine
	}, w.LowLimits)
	return s
}

func (s *Salvage) runWithStores(files []disk.Files, lowLimits bool) {
	var sources []store.Source
	for _, d := range s.Copies {
		sources = append(sources, storeSource{d, s})
	}
	var state, likely strings.Builder
	s.Salvaged, s.Err = salvageStores(files, sources, member.SalvageOptions{State: &state, Likely: &likely}, lowLimits)
	if s.Salvaged != nil {
		s.State, s.Likely = state.String(), likely.String()
	}
}

// StoresQuarantine reports whether the data directory says that its member is quarantined.
func (d *Disk) StoresQuarantine() bool {
	return strings.Contains(d.Text("standing"), " quarantined true ")
}
