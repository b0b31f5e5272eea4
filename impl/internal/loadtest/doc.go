// Package loadtest has only tests. They offer ordinary workloads to whole members, in virtual time
// and through the public API, and check that each user gets what they need. The workloads are the
// lines of testdata/workloads.txt, which explains itself. To see the figures of one:
//
//	go test ./impl/internal/loadtest -short=false -v -run Workloads/slow-job
//
// The arrivals are seeded, but the order of goroutines is not, so the figures vary a little.
// Each deliberate bug in testdata/mutants names a workload that finds it.
package loadtest
