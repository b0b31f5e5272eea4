package oracle

import (
	"hash/maphash"
	"strings"

	"multipaxos/impl/internal/fullsim/env"
)

// payloads checks that Apply and Read get each input as its caller gave it.
type payloads struct {
	checker
	seed maphash.Seed
	sums map[string]uint64 // by name
}

func newPayloads(c checker) {
	o := payloads{c, maphash.MakeSeed(), map[string]uint64{}}
	c.world.On.Submitted.Do(func(input string) {
		o.sums[strings.Clone(env.NameOf(input))] = maphash.String(o.seed, input)
	})
	c.world.On.MachineCalled.Do(o.check)
}

func (o payloads) check(m env.MachineCall) {
	name := env.NameOf(m.Input)
	if want, submitted := o.sums[name]; submitted && maphash.String(o.seed, m.Input) != want {
		o.violate(propertyExactlyOnce, "%s gets other bytes for %s than its client submitted", m.Method, name)
	}
}
