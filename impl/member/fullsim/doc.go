// Package fullsim is the full-node simulator. It runs real members (package member) through their
// public API: event loop, sessions, batching, write-ahead log, checkpoints and snapshot transfers
// are the code of a real cluster. Only goroutines, clock, files and network are simulated.
// [Check] tests an application's own state machine in it.
//
//	result, err := fullsim.Run(fullsim.Random(17))
//
// Clients write, read and cancel calls. Operators upgrade, back up, restore, salvage, stop nodes,
// and change the membership and the leader. Both make mistakes. Meanwhile processes crash, links
// fail, and disks are slow, fill up, lose data, or lose power within any operation: see [Kind].
//
// Every command is unique, and the state machine's state identifies the sequence of commands that
// led to it. So the simulator knows whose response a client got, and what a replica, a backup or a
// salvage holds. README.md lists the properties that it checks.
//
// No fault causes damage that a member cannot detect. So [Truncate] cuts the newest segment of the
// log only after a clean shutdown. The tests of package disk add three faults that the simulator
// lacks: a power failure within Close, one that loses a new file, and a replaced directory.
//
// Most runs end with a drill: once the cluster is quiet, clients call again, and one more operation
// or crash follows. The drill shows harm that the faults have left behind.
//
// An [Interruption] is a fault that strikes at a chosen moment, such as during a checkpoint. A run
// with Options.Survey lists the interruptions that are possible, so that the run can be repeated
// with each.
//
// The same [Options] give the same run, byte for byte. [Shrink] makes a failing run smaller.
// With Options.Journal, the nodes record their steps, and package journalmerge turns these into a
// trace for validation against the specification. After a restore, the trace is that of the new
// cluster.
//
// # Speed and memory
//
// A random run does not fail because it is somewhat slow, so tests with fixed runs judge the speed.
// TestQuietClusterWaitsForNoTimer finds calls that wait for a timer, also in a failover.
// TestSlowLinksCarryNoCopies and TestCheckpointsWaitForTheirInterval find needless copies and
// checkpoints. TestLongHungFollowerNeedsNoMoreMemoryOrLog hangs one follower, and checks that ten
// times the traffic needs less than 1.2 times the memory and the log.
//
// # Excuses
//
// Some parts of a property have excuses, which are stated cases in which that part is not checked.
// Result.Excuses counts them. A test fails if a part is excused in over 95 % of its cases, or if no
// mutant violates some property or part. To list the excuses:
//
//	go test ./impl/member/fullsim -run 'TestSeeds$' -short=false -v
//
// # Coverage
//
// Coverage shows only what the simulator cannot reach, because a wrong line may run unnoticed.
// These commands measure it, together with the random test of package chunked:
//
//	packages=./impl/member,./impl/internal/member/...
//	packages=$packages,./impl/batch,./impl/transport/chunked,./impl/disk
//	go build -cover -coverpkg ./checker/cmd/check,$packages -o .bin/covered ./checker/cmd/check
//	mkdir .bin/coverage
//	GOCOVERDIR=.bin/coverage .bin/covered soak --members --first 0 --seeds 10000
//	go test ./impl/transport/chunked -run UnderFaults \
//		-coverpkg $packages -args -test.gocoverdir=$PWD/.bin/coverage
//	go tool covdata percent -i .bin/coverage
package fullsim
