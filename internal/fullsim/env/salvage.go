package env

import (
	"multipaxos/impl/disk"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/server/simhook"
)

var salvageDisks = simhook.Salvage.(func([]disk.Files, func() paxos.Machine, bool) (*member.Salvaged, error))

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
	s.Salvaged, s.Err = salvageDisks(files, func() paxos.Machine {
		machine := w.NewMachine(nil, binary)
		s.Machines = append(s.Machines, Unwrap(machine))
		return machine
	}, w.LowLimits)
	return s
}
