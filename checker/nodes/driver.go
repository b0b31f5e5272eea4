package nodes

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"multipaxos/checker/nodes/internal/subprocess"
	"multipaxos/internal/text/seqdiagram"
	"multipaxos/internal/text/strictjson"
)

// This file runs Servers. The checker starts its own program once for each node, and there Main or
// Test becomes a driver that speaks the protocol of remote.go. A separate process lets the checker
// survive a panic or a hang in any goroutine, and gives each node its own global variables.

const (
	serveVariable = "MULTIPAXOS_NODES_SERVE" // serveVariable holds the name of the model in a child.
	panicFile     = "panic"                  // panicFile is where the runtime of a child reports a panic.

	// maxServerInits is the number of runs after which a child is replaced. Goroutines that do not
	// end in Stop stay blocked, and keep their memory.
	maxServerInits = 2000
)

// newServerCluster returns the processes for a model with Start. args are their arguments.
func newServerCluster(ctx context.Context, m *Model, args []string) (*cluster, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	temp, err := os.MkdirTemp("", "nodes-servers-")
	if err != nil {
		return nil, err
	}
	// With one processor and without preemption, goroutines run in nearly the same order each time.
	env := []string{serveVariable + "=" + m.Name, "TMPDIR=" + temp, "GOMAXPROCS=1",
		"GODEBUG=" + os.Getenv("GODEBUG") + ",randseednop=0,asyncpreemptoff=1"}
	command := subprocess.Command{Args: append([]string{self}, args...), Env: env, Private: true}
	c := newCluster(ctx, command, m.Size, defaultTimeout)
	c.serves, c.temp = true, temp
	return c, nil
}

// testArgs returns the arguments with which the test binary runs only the test t.
func testArgs(t testing.TB) []string {
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	own := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(arg string) bool { return strings.HasPrefix(arg, "-test.") })
	return append([]string{"-test.run=" + pattern}, own...)
}

// takePanic returns the panic that has ended a child, or nil.
func (c *cluster) takePanic() error {
	path := filepath.Join(c.temp, panicFile)
	report, _ := os.ReadFile(path)
	_ = os.Truncate(path, 0)
	if !bytes.HasPrefix(report, []byte("panic: ")) {
		return nil
	}
	text, stack, _ := strings.Cut(string(report), "\ngoroutine ")
	text = firstLine(text)
	// After its heading, a stack has two lines for each function: its call, and its place.
	lines := strings.Split(stack, "\n")
	for i, shown := 1, 0; i+1 < len(lines) && shown < 5; i += 2 {
		name := lines[i][:max(0, strings.LastIndex(lines[i], "("))]
		if name == "" || strings.Contains(name, "/checker/nodes.(*driver)") {
			break
		}
		if name != "panic" && !strings.HasPrefix(name, "runtime.") && !strings.HasPrefix(name, "testing.") {
			text += fmt.Sprintf("\n  in %s (%s)", filepath.Base(name), filepath.Base(kind(strings.TrimSpace(lines[i+1]))))
			shown++
		}
	}
	return errors.New(text)
}

// serveIfChild reports whether this process is a child of the checker. If so, and if it was started
// for one of the models, it runs a node and exits. t is nil outside of tests.
func serveIfChild(t testing.TB, models ...Model) bool {
	name, isChild := os.LookupEnv(serveVariable)
	at := slices.IndexFunc(models, func(m Model) bool { return m.Name == name && m.Start != nil })
	test, inTest := t.(*testing.T)
	switch {
	case !isChild:
	case at >= 0 && inTest:
		serve(test, &models[at])
	case at >= 0: // Package synctest needs a test.
		os.Args = os.Args[:1]
		testing.Main(func(_, _ string) (bool, error) { return true, nil },
			[]testing.InternalTest{{Name: "serve", F: func(t *testing.T) { serve(t, &models[at]) }}}, nil, nil)
	case t == nil:
		exitOn(fmt.Errorf("the program has no model %q when it is started again", name))
	}
	return isChild
}

// exitOn ends a child after an error that is not the protocol's fault. A panic would be a
// violation.
func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(exitNoVerdict)
	}
}

// A payload is the body of a message between two drivers.
type payload struct {
	Type    string          `json:"type"`
	Request int             `json:"call,omitempty"`  // Request is the number of a Call.
	Reply   int             `json:"reply,omitempty"` // Reply is the number of the Call that this answers.
	Body    json.RawMessage `json:"body"`
}

const replySuffix = "_ok"

// encode returns the JSON of a value, which must not lose anything.
func encode(v any) json.RawMessage {
	data, err := strictjson.Marshal(v)
	if e, ok := errors.AsType[*strictjson.UnicodeError](err); ok {
		lossy, _ := json.Marshal(v) // The replacement characters show where the bytes are.
		err = fmt.Errorf("%s; use []byte or an encoding for binary data: %s", e.Problem,
			seqdiagram.Truncate(string(lossy), 2*maxNote))
	}
	exitOn(err)
	return data
}

// A driver runs one node, from one init to the next.
type driver struct {
	*Model
	id     int
	host   *Host
	server Server
	active chan struct{} // active is signaled when the node sends or answers something.

	mu     sync.Mutex
	outbox []output // outbox holds the effects of the current step.
	counts map[callID]int
	dir    string
}

type output struct {
	to   int
	body json.RawMessage
}

// toChecker is the destination of answers. It is no number that a Server might use by mistake.
const toChecker = math.MinInt

// An incoming is a line from the checker.
type incoming struct {
	Src, Dest string
	Body      struct {
		payload
		Order string
		Quiet bool // Quiet marks the end of a repeated step, whose effects the checker knows.
	}
}

func nodeNumber(name string) int {
	id, _ := strconv.Atoi(name[1:])
	return id
}

// serve runs a node of the model until its input ends, and exits.
func serve(t *testing.T, m *Model) {
	report, err := os.OpenFile(filepath.Join(os.TempDir(), panicFile), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	exitOn(err)
	exitOn(debug.SetCrashOutput(report, debug.CrashOptions{}))
	// A garbage collection reorders goroutines, so it runs between runs unless memory is short.
	const runsPerCollection = 50
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(1 << 30)

	// Reading blocks in a system call, during which the clock of a bubble stands still.
	in, out := json.NewDecoder(os.Stdin), bufio.NewWriterSize(os.NewFile(3, "responses"), 1<<16)
	next := func() (line incoming) {
		if err := in.Decode(&line); err == io.EOF {
			os.Exit(exitPassed)
		} else {
			exitOn(err)
		}
		return line
	}
	for line, runs := next(), 1; ; runs++ {
		d := &driver{Model: m, id: nodeNumber(line.Dest), counts: map[callID]int{}}
		inBubble(t, func() {
			d.init()
			for line = next(); line.Body.Type != "init"; line = next() {
				d.step(line, out)
			}
			d.stop()
		})
		if d.dir != "" {
			exitOn(os.RemoveAll(d.dir))
		}
		if runs%runsPerCollection == 0 {
			runtime.GC()
		}
	}
}

// inBubble runs f in a new bubble, and abandons the goroutines that are still blocked afterwards.
func inBubble(t *testing.T, f func()) {
	returned := false
	defer func() {
		if returned {
			_ = recover() // Package synctest reports those goroutines by a panic.
		}
	}()
	synctest.Test(t, func(*testing.T) { f(); returned = true })
}

func (d *driver) init() {
	//lint:ignore SA1019 Libraries draw their timeouts from the global generator.
	rand.Seed(int64(d.id))
	d.active = make(chan struct{}, 1)
	d.start(nil)
}

func (d *driver) start(disk any) {
	d.host = &Host{ID: d.id, Size: d.Size, Disk: disk, driver: d, calls: map[callID]chan json.RawMessage{},
		down: make(chan struct{})}
	d.server = d.Start(d.host)
	synctest.Wait()
}

// maxTick is the longest time that the order "tick" lets pass, and that Stop may take.
const maxTick = time.Minute

func (d *driver) stop() {
	d.mu.Lock()
	d.host.stopped = true
	d.mu.Unlock()
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		d.server.Stop()
	}()
	// Calls fail only once the Server knows that it stops, or it might repeat them forever.
	synctest.Wait()
	close(d.host.down)
	select {
	case <-stopped:
	case <-time.After(maxTick):
		exitOn(errors.New("the Server's Stop does not return"))
	}
	synctest.Wait()
}

func (h *Host) emit(to int, body any) {
	d, data := h.driver, encode(body)
	d.mu.Lock()
	defer d.mu.Unlock()
	if h.stopped {
		return
	}
	d.outbox = append(d.outbox, output{to, data})
	select {
	case d.active <- struct{}{}:
	default:
	}
}

// step handles a line, and waits until all goroutines are blocked.
func (d *driver) step(line incoming, out *bufio.Writer) {
	switch body := line.Body; {
	case line.Src != checkerID:
		d.receive(nodeNumber(line.Src), body.payload)
	case body.Type == "status":
		d.endStep(out, body.Quiet)
	case !d.do(body.Order):
		d.host.emit(toChecker, map[string]string{"type": "refuse"})
	}
	synctest.Wait()
}

func (d *driver) receive(from int, p payload) {
	if p.Reply == 0 {
		go d.server.Serve(&Message{From: from, Kind: p.Type, host: d.host, request: p.Request, body: p.Body})
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	id := callID{from, strings.TrimSuffix(p.Type, replySuffix), p.Reply}
	if replies := d.host.calls[id]; replies != nil {
		replies <- p.Body
		delete(d.host.calls, id)
	}
}

// do carries out an order, and reports whether the node has accepted it.
func (d *driver) do(order string) bool {
	verb, argument, _ := strings.Cut(order, " ")
	switch {
	case order == Crash:
		d.stop()
		d.start(d.host.Disk)
		return true
	case order == "tick":
		select {
		case <-d.active: // The signal is from an earlier step.
		default:
		}
		select {
		case <-d.active:
		case <-time.After(maxTick):
		}
		return true
	case verb == "sleep":
		duration, err := time.ParseDuration(argument)
		exitOn(err)
		time.Sleep(duration)
		return true
	}
	reconnects := d.TCP && verb == reconnect
	if reconnects {
		peer, _ := parseNode(argument)
		d.failCalls(peer)
	}
	accepted, server := make(chan bool, 1), d.server
	go func() { accepted <- server.Do(order) }()
	synctest.Wait()
	return len(accepted) == 0 || <-accepted || reconnects
}

// failCalls ends the pending calls to a peer, one at a time and in a fixed order.
func (d *driver) failCalls(peer int) {
	var ids []callID
	d.mu.Lock()
	for id := range d.host.calls {
		if id.peer == peer {
			ids = append(ids, id)
		}
	}
	d.mu.Unlock()
	slices.SortFunc(ids, func(a, b callID) int { return cmp.Or(cmp.Compare(a.kind, b.kind), a.number-b.number) })
	for _, id := range ids {
		d.mu.Lock()
		close(d.host.calls[id])
		delete(d.host.calls, id)
		d.mu.Unlock()
		synctest.Wait()
	}
}

// endStep writes the effects of the step, and the status.
func (d *driver) endStep(out *bufio.Writer, quiet bool) {
	status := json.RawMessage(`{"type":"status_ok"}`)
	if !quiet {
		status = encode(struct {
			Type string `json:"type"`
			Status
		}{"status_ok", d.server.Status()})
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// Only the order on a link is part of the node's behavior. The rest depends on the schedule.
	slices.SortStableFunc(d.outbox, func(a, b output) int {
		if a.to != b.to || a.to != toChecker && d.ordered() {
			return cmp.Compare(a.to, b.to)
		}
		return bytes.Compare(a.body, b.body)
	})
	for _, o := range append(d.outbox, output{toChecker, status}) {
		if o.to == toChecker {
			fmt.Fprintf(out, `{"src":"n%d","dest":%q,"body":%s}`+"\n", d.id, checkerID, o.body)
		} else if !quiet {
			fmt.Fprintf(out, `{"src":"n%d","dest":"n%d","body":%s}`+"\n", d.id, o.to, o.body)
		}
	}
	if d.outbox = nil; !quiet { // A quiet step is followed by another without delay.
		exitOn(out.Flush())
	}
}
