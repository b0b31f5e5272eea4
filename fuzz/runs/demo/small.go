package demo

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"multipaxos/checker/tracepage"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/sim"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/textfile"
)

// The main run of the demo has thousands of steps, too many to follow. This file adds a small run
// to read first: three nodes form a cluster and execute three transfers, and the leader crashes
// before the third. A handwritten scheduler makes one thing happen at a time.

// smallCluster has a client at each node. With this seed, the call of each is a transfer.
var smallCluster = runs.Run{Machine: "bank", Nodes: 3, Clients: 3, Operations: 3, Seed: 25}

// DrawSmall checks a run that a reader can follow from its first event, writes its trace and its
// trace page to dir, and prints a line that names the page. It returns the failure of the run, or
// "".
func DrawSmall(out io.Writer, dir string) (failure string, err error) {
	o, err := smallCluster.By(&failover{}).Do(nil)
	if err != nil {
		return "", err
	}
	temp, err := os.MkdirTemp("", "demo")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(temp) }()
	_, files, err := o.Save(temp, "")
	if err != nil {
		return "", err
	}
	verdict, err := tracepage.ReadVerdict(files.Verdict)
	if err != nil {
		return "", err
	}

	text, err := textfile.Read(files.Trace)
	if err != nil {
		return "", err
	}
	trace := filepath.Join(dir, "small.ndjson") // The page cites its lines.
	if err := textfile.Write(trace, text); err != nil {
		return "", err
	}

	verdict.Command = "make demo"
	path := filepath.Join(dir, "small.html")
	if err := tracepage.Write(path, tracepage.Run{
		Trace: trace, History: files.History, Verdict: verdict,
		Links: []tracepage.Link{{File: filepath.Base(files.Page), Text: "next: five nodes under faults"}},
	}); err != nil {
		return "", err
	}
	fmt.Fprintf(out, "\nstart with %s: a smaller run, of three nodes, three transfers and a crash of the leader\n\n",
		shell.Quote(path))
	return o.Failure(), nil
}

// failover is the sim.Scheduler of the small run: the nodes form a cluster, two clients call, the
// leader crashes, and the third client calls. It delivers all messages in flight before anything
// else.
type failover struct{ hasCrashed bool }

// Next returns the next act, or false at the end.
func (f *failover) Next(v sim.View) (sim.Act, bool) {
	if _, ok := v.Target(sim.Act{Kind: sim.Deliver}); ok {
		return sim.Act{Kind: sim.Deliver}, true
	}
	// A node without a Replica has yet to join. Fire its timer (an Alarm) first, so that it asks
	// again at once, and the reader need not see the idle timers of the other nodes.
	for i := range v.Len() {
		if p := v.Pending(i); p.Kind == sim.Alarm && v.Node(p.Node).Replica == nil {
			return sim.Act{Kind: sim.Step, Which: uint8(i)}, true
		}
	}
	switch {
	case len(v.Waiting()) > 0:
		return sim.Act{Kind: sim.Fire}, true // A call is open, and only a timer can help it.
	case v.Responses() == smallCluster.Operations-1 && !f.hasCrashed:
		f.hasCrashed = true
		return sim.Act{Kind: sim.Kill}, true // N1, which leads a new cluster
	}
	return sim.Act{Kind: sim.Turn}, !v.Idle() // The next client calls.
}
