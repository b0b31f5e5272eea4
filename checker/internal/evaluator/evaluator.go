// Package evaluator has TLC evaluate a user's properties on the states of runs, in one Java
// process. The states come from the trace validator in Go. TLC neither parses nor replays them, and
// so is about fifty times faster than in package tracetlc. But the evaluator only points to a
// suspect event: tracetlc's replay must confirm each violation.
//
// [Witnesses] explains a counterexample of a model in the same way as a violation in a run.
//
// The directory java has the programs, which use TLC's internal classes, and so need the pinned
// jar. The tests compile the class files in the directory classes.
package evaluator

import (
	"bufio"
	"context"
	"embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"multipaxos/checker/internal/fasttool"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/property"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/system/bounded"
	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/toolcache"
)

//go:embed classes java/Added_Stream.tla
var files embed.FS

// The evaluator's modules have a prefix, because they would hide a user's module of the same name.
const streamModule, rootModule = property.Prefix + "Stream", property.Prefix + "Formulas"

// ErrOtherJar means that TLC is not the version whose internal classes the evaluator uses.
var ErrOtherJar = errors.New(tlc.JarVariable + " names another jar")

// Options say what to evaluate.
type Options struct {
	Dir       string       // the directory of the specification
	Added     property.Set // the user's properties
	Overrides string       // lines for the section CONSTANTS of TLC's configuration
	Prints    io.Writer    // receives what the formulas print; may be nil
}

// An Evaluator is the Java process. It keeps nothing of a run after the next run begins.
type Evaluator struct {
	*process

	properties []property.Property
	restart    func() (*process, error)
	stuck      map[string]bool // the properties that took so long that Watchdog.java ended a process
}

type process struct {
	CPU time.Duration // what the process has used so far

	requests  io.Writer
	responses *bufio.Reader
	stop      func() error // ends the process, and returns why it has stopped; may be called again
}

// Start starts the process, which ends with ctx or Close. A mistake in a module shows only in
// Evaluate.
func Start(ctx context.Context, o Options) (*Evaluator, error) {
	start := func() (*process, error) { return startProcess(ctx, o) }
	first, err := start()
	if err != nil {
		return nil, err
	}
	return &Evaluator{process: first, properties: o.Added.Properties, restart: start, stuck: map[string]bool{}}, nil
}

// findPinned locates Java and TLC. TLC must be the pinned jar, whose version this project has
// fixed.
func findPinned(ctx context.Context) (tlc.Toolbox, error) {
	toolbox, err := tlc.Find(ctx, os.Stderr)
	if err == nil && filepath.Base(toolbox.Jar) != toolcache.JarName {
		err = ErrOtherJar
	}
	return toolbox, err
}

// writeClasses writes the Java programs to dir.
func writeClasses(dir string) error {
	return errors.Join(os.CopyFS(dir, files),
		os.WriteFile(filepath.Join(dir, "classes", fasttool.Path), fasttool.Class, 0o644))
}

// javaCommand returns the command for a program in dir. args are further options of Java, the
// program's class, and its arguments.
func javaCommand(ctx context.Context, toolbox tlc.Toolbox, dir, library string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, toolbox.Java, append([]string{"-Xss64m", "-Xms96m", "-XX:+UseSerialGC",
		"-XX:+ExitOnOutOfMemoryError", "-XX:+DisplayVMOutputToStderr", "-Xlog:disable",
		"-Djava.io.tmpdir=" + dir, "-DTLA-Library=" + tlamodule.LinkLibrary(library, dir),
		"-cp", "classes" + string(os.PathListSeparator) + toolbox.Jar}, args...)...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "LC_ALL=C.UTF-8")
	return cmd
}

func startProcess(ctx context.Context, o Options) (*process, error) {
	toolbox, err := findPinned(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "evaluator-")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	library, errLibrary := filepath.Abs(o.Dir)
	cmd := javaCommand(ctx, toolbox, dir, o.Added.Library(library), append([]string{"-XX:TieredStopAtLevel=4",
		"tlc2.tool.impl.Evaluator", rootModule, strings.Join(variables, " ")}, kinds...)...)
	stderr := &bounded.Tail{Limit: 4 << 10}
	cmd.Stderr = stderr
	if o.Prints != nil {
		cmd.Stderr = io.MultiWriter(stderr, o.Prints)
	}
	childproc.EndWithParent(cmd)
	requests, errIn := cmd.StdinPipe()
	responses, errOut := cmd.StdoutPipe()
	started, ended := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // for childproc.EndWithParent
		defer close(ended)
		defer os.RemoveAll(dir)
		err := errors.Join(errLibrary, errIn, errOut, o.writeModel(dir))
		if err == nil {
			err = cmd.Start()
		}
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()
	p := &process{requests: requests, responses: bufio.NewReader(responses)}
	p.stop = sync.OnceValue(func() error {
		cause := context.Cause(ctx)
		cancel()
		<-ended
		if cause != nil {
			return cause
		}
		return fmt.Errorf("TLC's evaluator has stopped: %s", exception.FindString(stderr.String()))
	})
	if err := <-started; err != nil {
		_ = p.stop()
		return nil, err
	}
	return p, nil
}

var exception = regexp.MustCompile(`.*(Exception|Error).*`)

// Close ends the process, and removes its files.
func (x *Evaluator) Close() { _ = x.stop() }

// writeModel writes the program, and a model whose action constraints are the properties.
func (o Options) writeModel(dir string) error {
	config, errConfig := os.ReadFile(filepath.Join(o.Dir, "Trace.cfg"))
	config = fmt.Appendf(config, "\nCONSTANTS\n%s", o.Overrides)
	module := fmt.Sprintf("---- MODULE %s ----\nEXTENDS %s\n%s", rootModule, streamModule, o.Added.Import())
	for i, p := range o.Added.Properties {
		module += fmt.Sprintf("StreamFormula%d == %s\n", i, p.Formula)
		config = fmt.Appendf(config, "ACTION_CONSTRAINT StreamFormula%d\n", i)
	}
	return errors.Join(errConfig, writeClasses(dir),
		os.Rename(filepath.Join(dir, "java", streamModule+".tla"), filepath.Join(dir, streamModule+".tla")),
		os.WriteFile(filepath.Join(dir, rootModule+".tla"), []byte(module+"====\n"), 0o644),
		os.WriteFile(filepath.Join(dir, rootModule+".cfg"), config, 0o644))
}

// A Span selects the events after which a property is evaluated. The zero Span selects none.
type Span struct {
	From, To uint64 // To may lie beyond the end of the run
	Explain  bool   // asks for Result.Lines

	// Allowance is the cost that the property may have for each event, on average. The unit is
	// about one expression. A property that costs more skips events, but never the last one.
	Allowance int

	// MaxCost limits the cost of one evaluation, unless it is 0. A property that exceeds the limit
	// is abandoned: it skips the rest of the span, even the last event. A single expression may
	// also take seconds, at almost no cost. Such a property is stuck, and is abandoned in this span
	// and in every later span that has a limit.
	MaxCost int
}

// A Result is what the evaluator has found for one property.
type Result struct {
	Seq       uint64   // the first event after which it found the property not to be TRUE, or 0
	Failed    bool     // evaluating the property there gave an error, instead of FALSE
	Held      uint64   // the last event before Seq after which the property is known to hold
	Skipped   int      // the number of events that were skipped
	Abandoned bool     // an evaluation has exceeded Span.MaxCost
	Cost      int      // in the unit of Span.Allowance
	Lines     []string // with Span.Explain, the witnesses and the values that make the property false
}

// Evaluate evaluates the properties on a run. It takes a span for each property, by name.
func (x *Evaluator) Evaluate(r *Run, spans map[string]Span) (map[string]Result, error) {
	asked, abandoned := map[string]Span{}, map[string]Result{}
	for name, s := range spans {
		if x.stuck[name] && s.MaxCost != 0 {
			abandoned[name] = Result{Abandoned: true, Skipped: max(0, int(min(s.To, r.Events))-int(s.From)+1)}
		} else {
			asked[name] = s
		}
	}
	results, err := x.request(r, asked)
	if errors.Is(err, errStuck) {
		x.Close()
		next, err := x.restart()
		if err != nil {
			return nil, err
		}
		x.process = next
		return x.Evaluate(r, spans)
	} else if err != nil {
		return nil, err
	}
	maps.Copy(results, abandoned)
	return results, nil
}

var errStuck = errors.New("a property is stuck in one operator")

// request sends one byte, six integers for each property, and the run with its length. The response
// is a line for each property, and a line with the CPU time. If a property is stuck, the response
// is "stuck" and that property's index instead.
func (x *Evaluator) request(r *Run, spans map[string]Span) (map[string]Result, error) {
	request, constants := []byte{0}, r.constants()
	add := func(numbers ...int) {
		for _, n := range numbers {
			request = binary.BigEndian.AppendUint32(request, uint32(n))
		}
	}
	for _, p := range x.properties {
		s := spans[p.Name]
		add(bit(p.Step), bit(s.Explain), int(s.From), int(min(s.To, r.Events)), s.Allowance, s.MaxCost)
	}
	add(len(constants) + len(r.b) + 1)
	// Java takes one event even if all spans are empty, so the run gets a spare event.
	_, err := (&net.Buffers{request, constants, r.b, {'E'}}).WriteTo(x.requests)
	results := map[string]Result{}
	for _, p := range x.properties {
		var found Result
		line, errRead := x.responses.ReadString('\n')
		var stuck int
		if _, err := fmt.Sscanf(line, "stuck %d", &stuck); err == nil {
			x.stuck[x.properties[stuck].Name] = true
			return nil, errStuck
		}
		_, errScan := fmt.Sscan(line, &found.Seq, &found.Failed, &found.Held, &found.Skipped,
			&found.Abandoned, &found.Cost)
		if _, lines, _ := strings.Cut(strings.TrimSpace(line), "\t"); lines != "" {
			found.Lines = append(strings.Split(lines, "\t"), r.legend(lines)...)
		}
		results[p.Name] = found
		err = errors.Join(err, errRead, errScan)
	}
	if _, errScan := fmt.Fscanln(x.responses, &x.CPU); err != nil || errScan != nil {
		return nil, x.stop()
	}
	return results, nil
}

// legend explains the numbers of those clients and disks in the text that TLC has renumbered.
func (w *Run) legend(text string) (lines []string) {
	has := func(field string, n int) bool {
		return regexp.MustCompile(fmt.Sprintf(`%s (\|->|=) %d\b`, field, n)).MatchString(text)
	}
	for client, n := range w.clients {
		if client != n && has("clientID", n) {
			lines = append(lines, fmt.Sprintf("clientID %d is the trace's client c%d", n, client))
		}
	}
	for disk, n := range w.disks {
		if disk != n && has("disk", n) {
			lines = append(lines, fmt.Sprintf("disk %d is the trace's disk %d", n, disk))
		}
	}
	slices.Sort(lines)
	return lines
}

// First is like Evaluate. But if a property fails after events that were skipped, First bisects
// those events for an earlier failure.
func (x *Evaluator) First(r *Run, spans map[string]Span) (map[string]Result, error) {
	results, err := x.Evaluate(r, spans)
	if err != nil {
		return nil, err
	}
	for name, found := range results {
		for held := found.Held; found.Skipped > 0 && held+1 < found.Seq; {
			middle := (held + found.Seq) / 2
			probe, err := x.Evaluate(r, map[string]Span{name: {From: middle, To: middle, MaxCost: spans[name].MaxCost}})
			if err != nil {
				return nil, err
			}
			if probe[name].Seq == 0 {
				held = middle
			} else {
				found.Seq, found.Failed = probe[name].Seq, probe[name].Failed
			}
		}
		results[name] = found
	}
	return results, nil
}
