package fuzz

// Go's fuzzer discards what a worker prints, so a worker writes its last stacks to a file, from
// which the main process reports where it died.

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"multipaxos/internal/system/ospath"
	"multipaxos/internal/system/stall"
)

// runWorker runs a worker, and leaves its tally in dir. If the worker dies, a file *.running
// remains.
func runWorker(dir string, run func() int) (code int, err error) {
	name := filepath.Join(dir, strconv.Itoa(os.Getpid()))
	dump, err := os.Create(name + ".running")
	if err != nil {
		return 0, err
	}
	if err := errors.Join(debug.SetCrashOutput(dump, debug.CrashOptions{}), dump.Close()); err != nil {
		return 0, err
	}
	debug.SetTraceback("all")   // Go's time limit panics in a goroutine of its own
	debug.SetMaxStack(64 << 20) // by default, endless recursion takes a gigabyte in each worker
	stall.Tighten()

	code = run()
	err = debug.SetCrashOutput(nil, debug.CrashOptions{}) // Windows cannot remove an open file
	return code, errors.Join(err, os.Remove(dump.Name()), ran.write(name+".tally"))
}

// adviceOnDeadWorker returns "" if all workers have ended normally.
func adviceOnDeadWorker(dir string) string {
	dead, _ := ospath.Glob(dir, "*.running")
	if len(dead) == 0 {
		return ""
	}
	for _, file := range dead {
		dump, _ := os.ReadFile(file)
		frames := stall.LastFrames(string(dump))
		if len(frames) == 0 {
			continue
		}
		where := "  in " + strings.Join(frames[:min(len(frames), 12)], "\n  in ") + "\n"
		if hasOverflowed(string(dump)) {
			return "\nfuzz: a worker died of a stack overflow\n" + where +
				"To repeat that, run the input that Go names above:\n" + runAlone
		}
		return perhapsStalled + "If it does not, begin where the worker last was:\n" + where
	}
	return perhapsStalled + "The worker has left no readable stack, as after os.Exit or a kill for lack of memory.\n"
}

// hasOverflowed reports whether the runtime gave up while growing a stack. Its message is not part
// of the dump.
func hasOverflowed(dump string) bool {
	first, _, _ := strings.Cut(dump, "\ngoroutine ")
	return strings.Contains(first, "\nruntime.newstack(") && !strings.Contains(first, "\nruntime.stackalloc(")
}

const runAlone = "  go test -run '^TARGET/INPUT$' ./fuzz\n"

const perhapsStalled = `
fuzz: a worker died. Go kills a worker if one input takes too long by the clock, which also
happens on a machine that is suspended or overloaded. To tell that from a bug, run the input that
Go names above alone, where that limit does not apply:
` + runAlone + `If it passes in a moment, the machine had stalled: delete the input's file in fuzz/testdata/fuzz, if
Go wrote one.
`

func recurse(depth int) int {
	if depth < 0 {
		return 0
	}
	return recurse(depth+1) + 1
}

// exceedTimeLimit ends the process as Go's fuzzer does, in a step that uses no CPU time.
func exceedTimeLimit() {
	go func() { panic("deadlocked!") }()
	<-make(chan struct{})
}

// Each worker is a real process, so that its stacks have the format of the Go at hand.
func TestAdviceOnDeadWorker(t *testing.T) {
	const dirEnv, line = "FUZZ_TEST_WORKER", ` \(fuzz/worker_test\.go:\d+\)\n`
	for name, c := range map[string]struct {
		step func()
		want string
	}{
		"alive": {func() {}, `^$`},
		"recursion": {func() { os.Exit(recurse(0)) },
			`^\nfuzz: a worker died of a stack overflow\n  in fuzz\.recurse` + line},
		"stall": {exceedTimeLimit, `(?s)the machine had stalled.*last was:\n  in fuzz\.exceedTimeLimit` + line},
		"exit":  {func() { os.Exit(1) }, `(?s)go test -run '\^.*no readable stack`},
	} {
		t.Run(name, func(t *testing.T) {
			if dir := os.Getenv(dirEnv); dir != "" {
				_, err := runWorker(dir, func() int {
					must(t, stall.Watch{}.Do(new(atomic.Uint64), c.step))
					return 0
				})
				must(t, err)
				return
			}
			self, err := os.Executable()
			must(t, err)
			dir := t.TempDir()
			worker := exec.CommandContext(t.Context(), self, "-test.run=^"+t.Name()+"$")
			// With one processor, no stack is unavailable because it runs on another thread.
			worker.Env = append(os.Environ(), dirEnv+"="+dir, "TMPDIR="+dir, "GOMAXPROCS=1")
			if output, err := worker.CombinedOutput(); (err == nil) != (name == "alive") {
				t.Fatalf("the worker ended with %v:\n%s", err, output)
			}
			wantMatch(t, adviceOnDeadWorker(dir), c.want)
		})
	}
}
