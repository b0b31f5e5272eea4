package runs

import (
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// LongLife returns a run in which three nodes execute the given number of commands and then crash
// one after another. It finds counters that overflow, and state that cannot be recovered after a
// long uptime. The run needs an unlimited step budget.
func LongLife(commands int, roles paxos.Constructors) (Run, sim.Scheduler) {
	return Run{Machine: "kv", Nodes: 3, Clients: MaxClients, Operations: commands + lastCommands, Roles: roles},
		&longLife{commands: commands}
}

// LongLifeCommands is enough commands to overflow a 16-bit counter of roles.
const LongLifeCommands = 50_000

const (
	lastCommands = 1000 // commands that clients send while the nodes crash
	betweenKills = 4000 // scheduling choices between crashes; a few seconds of virtual time
)

// longLife is a Scheduler that injects no faults until enough commands have returned, and then
// crashes each node.
type longLife struct {
	commands int // the number of responses after which the crashes begin
	acts     int // the scheduling choices since then
	killed   int // the nodes that have crashed
}

// Next returns the next scheduling choice. The zero Act lets the earliest pending event happen, and
// false ends the faults.
func (l *longLife) Next(v sim.View) (sim.Act, bool) {
	if v.Responses() < l.commands {
		return sim.Act{}, !v.Idle()
	}
	if l.killed == len(v.Members()) {
		return sim.Act{}, false
	}
	l.acts++
	if l.acts%betweenKills != 1 {
		return sim.Act{}, true
	}
	l.killed++
	return sim.Act{Kind: sim.Kill, Which: uint8(l.killed - 1)}, true
}
