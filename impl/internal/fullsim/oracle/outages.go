package oracle

import (
	"time"

	"multipaxos/impl/internal/fullsim/env"
)

// Outages checks that writes keep succeeding during Options.Steps. It does not ask who is a member or
// can vote: a removal that takes the majority would then be its own excuse.
type Outages struct {
	checker
	writtenAt time.Duration // when a command last succeeded, or 0 while none has to
}

// outageTimeouts is for how many leader timeouts two steps may stop all writes.
const outageTimeouts = 5

func newOutages(c checker) *Outages {
	o := &Outages{checker: c}
	c.world.On.Tick.Do(o.check)
	c.world.On.CallEnded.Do(func(call *env.Call) {
		if o.writtenAt != 0 && call.IsCommand() && call.Err == nil {
			o.check()
			o.writtenAt = c.world.Now
		}
	})
	return o
}

// Begin is called when the load begins, or a node returns that the majority needs.
func (o *Outages) Begin() { o.writtenAt = o.world.Now }

// End is called when the load ends, or such a node has gone down.
func (o *Outages) End() { o.writtenAt = 0 }

func (o *Outages) check() {
	if o.writtenAt == 0 {
		return
	}
	outage := o.world.Now - o.writtenAt
	o.world.Stats.Outage = max(o.world.Stats.Outage, outage)
	if outage > outageTimeouts*o.world.Timeout() {
		o.violate(clauseMaintenance, "no write has succeeded for %v, although the steps leave a majority. %s", outage,
			o.world.Describe())
	}
}
