package machinecheck

import "multipaxos/impl/member/fullsim/tally"

// OnServers runs the commands and queries of some steps on simulated servers, under the faults of a
// seed. The error is that of Check, for the order in which they were executed.
//
// Package fullsim sets it, so that package servicetest can use the simulator's private parts.
var OnServers func(c Checker, steps []Step, seed uint64) (ServerRun, error)

// A ServerRun is the result of OnServers for a machine that keeps the rules.
type ServerRun struct {
	Finished  bool       // the run has reached its end
	Failure   error      // a wrong result of the servers, shrunk; their speed is not judged
	Responses *tally.Run // what the clients saw
}
