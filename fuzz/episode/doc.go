// Package episode generates the runs that FuzzSchedule mutates. Such a run has two episodes:
//
//  1. [Moves], such as "b 1p 2e .", which a person can type. alphabet.go says what each one does.
//  2. A [Walk]: a long random run in which calls, elections and faults overlap.
//
// Both are a sim.Scheduler. Before each event, the simulator asks its Scheduler for an act, such as
// "deliver the third pending message" or "crash N2". An act names a pending event by its rank,
// which is its position by due time, from 0.
//
// Package fuzzinput reads the bytes of a fuzz input.
package episode
