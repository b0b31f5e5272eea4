package replicas

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/machinecheck"
)

// This file starts a child process, talks to it, and ends it.
//
// A child is a copy of the user's test binary, or the binary of an earlier release. It runs the
// same test up to its call of Open, and from then on replays steps on the test's state machine, as
// its parent requests. protocol.go has the messages, and serve.go the child's side. The child runs
// the test's setup a second time, so unless the user allows that with Config.Strict, it is confined
// to a temporary directory.

// A launch says how a child differs from this process.
type launch struct {
	job              // which test it serves, and whether it has a fake clock
	program string   // "" means this one
	env     []string // further environment variables
	bare    bool     // it gets no copy of testdata
}

// A child is a test binary that has run the test up to its call of Open.
type child struct {
	greeting            // its first message
	cmd                 *exec.Cmd
	dir                 string   // the directory with its output and its temporary files
	requests, responses *os.File // the parent's ends of the two pipes
	decoder             *json.Decoder
	kill                context.CancelFunc
	exited              chan struct{} // closed once the process has ended
}

var (
	errNotReached = errors.New("the child process has not reached this test's call")
	errSlowClock  = errors.New("the machine's timers or goroutines hold up a fake clock")
)

// start starts a child, which the caller must close.
func (s *Set) start(l launch) (*child, error) {
	// If this binary has failed as a child before, it would fail again.
	if l.program == "" && s.cannotStart != nil {
		return nil, s.cannotStart
	}
	c := new(child)
	err := s.spawn(c, l)
	timeout := defaultPatience
	if s.Strict || l.program != "" {
		timeout = strictPatience
	}
	if err == nil {
		err = c.awaitGreeting(timeout)
	}
	if err != nil {
		_, statErr := os.Lstat(filepath.Join(c.dir, "testdata"))
		hadTestdata := statErr == nil
		c.close()
		// A setup that creates files in testdata may fail on those that its parent has created.
		if hadTestdata && !l.bare && !errors.Is(err, os.ErrDeadlineExceeded) {
			l.bare = true
			if c, err := s.start(l); err == nil {
				return c, nil
			}
		}
		if l.program == "" {
			s.cannotStart = err
		}
		return nil, err
	}
	return c, nil
}

func (s *Set) spawn(c *child, l launch) (err error) {
	if c.dir, err = os.MkdirTemp("", "replica"); err != nil {
		return err
	}
	program, args := l.program, []string{"-test.run=" + RunPattern(s.test)}
	flag.Visit(func(f *flag.Flag) {
		if f.Name == "test.short" {
			args = append(args, "-test.short="+f.Value.String())
		}
	})
	if program == "" { // An earlier release may not know this one's flags.
		args = append(args, Arguments()...)
		if program, err = os.Executable(); err != nil {
			return err
		}
	}
	l.Test, l.Call = s.test, s.call
	encoded, _ := json.Marshal(l.job)

	var ctx context.Context
	ctx, c.kill = context.WithCancel(s.ctx)
	c.cmd = exec.CommandContext(ctx, program, args...)
	c.cmd.Env = slices.Concat(firstEnvironment, l.env, // the environment with which this process began
		[]string{childVariable + "=" + string(encoded), "TMPDIR=" + c.dir, "GOTMPDIR=" + c.dir})
	start := (*exec.Cmd).Start
	if c.cmd.Dir = firstDirectory; !s.Strict && l.program == "" {
		// Nobody has said that the test's setup may run twice, so keep it from the parent's files.
		c.cmd.Dir, c.cmd.Env = c.dir, append(c.cmd.Env, "PWD="+c.dir)
		start = startConfined
	}
	if c.cmd.Dir == c.dir && !l.bare {
		from, to := filepath.Join(firstDirectory, "testdata"), filepath.Join(c.dir, "testdata")
		if omitted := testdataBudget.copyTree(from, to, confinesWrites()); omitted != nil {
			s.notChecked("child processes with all of testdata", omitted[0]+" was not copied; set Strict")
		}
	}
	leadGroup(c.cmd) // so that the processes that it starts end with it

	output, err := os.Create(c.outputPath())
	if err != nil {
		return err
	}
	defer output.Close()
	theirRequests, requests, err := os.Pipe()
	if err != nil {
		return err
	}
	defer theirRequests.Close()
	responses, theirResponses, err := os.Pipe()
	if err != nil {
		return errors.Join(err, requests.Close())
	}
	defer theirResponses.Close()
	c.requests, c.responses, c.decoder = requests, responses, json.NewDecoder(responses)
	c.cmd.Stdout, c.cmd.Stderr, c.cmd.ExtraFiles = output, output, []*os.File{theirRequests, theirResponses}
	if err := start(c.cmd); err != nil {
		return err
	}
	c.exited = make(chan struct{})
	go func() {
		_ = c.cmd.Wait()
		killGroup(c.cmd.Process.Pid)
		close(c.exited)
	}()
	if l.FakeClock {
		go c.killIfCrashed()
	}
	return nil
}

// bubbleCrash matches a fatal error of testing/synctest, which provides the fake clock. It calls
// the goroutines that share such a clock a bubble.
var bubbleCrash = regexp.MustCompile(`fatal error: .*(synctest|bubble)`)

// killIfCrashed ends a child that has printed a fatal error of synctest. Go's runtime can hang at
// that point, and the child then no longer watches itself.
func (c *child) killIfCrashed() {
	output, err := os.Open(c.outputPath())
	if err != nil {
		return // the child is closed already
	}
	defer output.Close()
	const overlap = 200 // bytes, for a line that was half written at the last look
	var text []byte
	for !bubbleCrash.Match(text) {
		select {
		case <-c.exited:
			return
		case <-time.After(time.Second):
			more, _ := io.ReadAll(output)
			text = append(text[max(0, len(text)-overlap):], more...)
		}
	}
	c.kill()
}

// RunPattern returns the argument of go test -run that selects only the named test.
func RunPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

func (c *child) outputPath() string { return filepath.Join(c.dir, "replica-output") }

func (c *child) awaitGreeting(timeout time.Duration) error {
	if err := c.responses.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	switch err := c.decoder.Decode(&c.greeting); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w within %v: %w", errNotReached, timeout, os.ErrDeadlineExceeded)
	case err != nil:
		return fmt.Errorf("%w: %s", errNotReached, c.lastWords())
	case c.Format != format:
		return fmt.Errorf("it speaks format %d, and this binary only format %d", c.Format, format)
	}
	return c.responses.SetReadDeadline(time.Time{})
}

// lastWords ends the child, and returns the line of its output that best says what went wrong.
func (c *child) lastWords() string {
	c.kill()
	<-c.exited
	words := c.cmd.ProcessState.String()
	if output, err := os.Open(c.outputPath()); err == nil {
		defer output.Close()
		for lines := bufio.NewScanner(output); lines.Scan(); {
			line := strings.TrimSpace(lines.Text())
			if line != "" && line != "PASS" && line != "FAIL" && !strings.HasPrefix(line, "coverage:") {
				words = line
			}
			if strings.HasPrefix(line, "fatal error:") || strings.HasPrefix(line, "panic:") {
				break
			}
		}
	}
	return fmt.Sprintf("%.200q", words)
}

// ask sends a request and returns the response. It needs no timeout, because a child that is stuck
// ends by itself, or by killIfCrashed.
func (c *child) ask(r request) (response response, err error) {
	if json.NewEncoder(c.requests).Encode(r) != nil || c.decoder.Decode(&response) != nil {
		words := c.lastWords()
		if c.cmd.ProcessState.ExitCode() == exitSlowClock {
			return response, errSlowClock
		}
		return response, fmt.Errorf("the child process has ended: %s", words)
	}
	if response.Error != "" {
		return response, errors.New(response.Error)
	}
	return response, nil
}

// on returns the child as a replica whose fake clock moves as given.
func (c *child) on(clock clock) machinecheck.Replica {
	return func(script machinecheck.Script) (machinecheck.Transcript, error) {
		r := &replayRequest{Version: script.Version, Steps: encodeSteps(script.Steps), clock: clock}
		if script.Initial != nil {
			r.Initial = new([]byte(*script.Initial))
		}
		response, err := c.ask(request{Replay: r})
		transcript := machinecheck.Transcript{Machine: response.Machine, Failure: response.Failure}
		for _, r := range response.Results {
			transcript.Results = append(transcript.Results,
				machinecheck.Result{Output: string(r.Output), State: string(r.State)})
		}
		if err == nil && response.Failure == "" && len(response.Results) != len(script.Steps)+1 {
			err = fmt.Errorf("the child process has sent %d results for %d steps", len(response.Results), len(script.Steps))
		}
		return transcript, err
	}
}

// replay is the child as a replica whose clock is left alone.
func (c *child) replay(script machinecheck.Script) (machinecheck.Transcript, error) {
	return c.on(clock{})(script)
}

// close ends a child, which may be nil or half started.
func (c *child) close() {
	if c == nil {
		return
	}
	if c.kill != nil {
		c.kill()
	}
	if c.exited != nil {
		<-c.exited
	}
	_ = errors.Join(c.requests.Close(), c.responses.Close(), os.RemoveAll(c.dir))
}
