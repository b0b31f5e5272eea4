package runs

import (
	"fmt"
	"slices"
	"strings"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/sim/probe"
	"multipaxos/impl/workload"
)

// probeWrite returns the command with which a probe writes: the first of a new workload that
// changes the initial state.
func probeWrite(machine string) (input string, err error) {
	w, err := workload.New(machine)
	if err != nil {
		return "", err
	}
	const draws = 100 // a workload may only read
	c, m := sim.Seeded(1), w.NewMachine()
	initial := m.Snapshot()
	for range draws {
		if input = w.Next(c, 0); changes(m, initial, input) {
			break
		}
	}
	return input, nil
}

// changes reports whether an input takes m away from the initial state.
func changes(m paxos.Machine, initial, input string) bool {
	defer func() { _ = recover() }() // nodes tolerate a machine that panics
	m.Apply(input)
	return m.Snapshot() != initial
}

// A prober is a recorder that also probes copies of the run, until one fails.
type prober struct {
	*recorder
	every  int
	digest Digest // of the acts so far; it seeds the probes
	tally  probe.Tally

	cluster  Schedule
	breaches []Breach // the first of each dropped rule

	failed *probe.Result
	prefix []sim.Act // leads to the state in which that probe began
}

func (p *prober) Next(v sim.View) (sim.Act, bool) {
	if p.failed == nil && len(p.acts)%p.every == p.every-1 {
		if r := v.Probe(uint64(p.digest)); r.Failure == "" || r.Outbid {
			p.tally.Count(r)
			p.noteBreaches(r)
		} else {
			p.failed, p.prefix = &r, slices.Clone(p.Acts())
		}
	}
	a, ok := p.recorder.Next(v)
	p.digest.Add(uint64(a.Kind), uint64(a.Which), uint64(a.How))
	return a, ok
}

// noteBreaches keeps a schedule for each rule that a probe is the first to break.
func (p *prober) noteBreaches(r probe.Result) {
	for _, text := range r.Rules {
		if rule, detail, _ := strings.Cut(text, ": "); !HasBreach(p.breaches, rule) {
			s := p.cluster
			s.Acts, s.Probe, s.ProbeEvery = slices.Clone(p.Acts()), &r.Plan, 0
			p.breaches = append(p.breaches, Breach{sim.Violation{Property: rule, Detail: detail}, &s})
		}
	}
}

// recordWithProbes is Record for a schedule with ProbeEvery. If only a probe fails, the outcome is
// that of a schedule that ends with it.
func (s Schedule) recordWithProbes(r *recorder) (*Outcome, error) {
	p := &prober{recorder: r, every: s.ProbeEvery, digest: Digest(s.Seed), cluster: s}
	o, err := s.RunBy(p, nil)
	if err != nil {
		return nil, err
	}
	o.Schedule.Acts, o.Schedule.ProbeEvery = r.Acts(), 0

	if p.failed != nil && o.passed() {
		s.Acts, s.Probe, s.ProbeEvery = p.prefix, &p.failed.Plan, 0
		if o, err = s.Run(nil); err != nil {
			return nil, err
		}
		if o.passed() {
			return nil, fmt.Errorf("%w\nafter %d acts: %s", probe.ErrDiverged, len(s.Acts), p.failed.Failure)
		}
	}
	o.Probes, o.probeBreaches = p.tally, p.breaches
	return o, nil
}
