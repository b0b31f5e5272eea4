// Package real tests clusters of real processes on this machine: do they survive kills under load?
// It records the clients' history, and 'check judge' judges the folder.
package real

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"multipaxos/checker/mixed"
	"multipaxos/impl/door"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/freeport"
	"multipaxos/internal/rescue"
)

// Cluster is a bank on three or more nodes. Each is a process of 'cluster serve'. One folder has
// their disks, keys, logs and journals.
type Cluster struct {
	Dir     string
	Program string  // that nodes run, unless they were upgraded
	Nodes   []*Node // the members, in the order of their names

	names []string // of all nodes that were ever members
	doors []string
	http  *http.Client
}

// Node is a node of the cluster. Its process may be down.
type Node struct {
	Name    string
	cluster *Cluster
	program string
	door    string
	process *exec.Cmd     // nil: it does not run
	ended   chan struct{} // closed when the process has ended
}

// Program finds the program cluster, beside this one or on the PATH.
func Program() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	if path := filepath.Join(filepath.Dir(self), "cluster"); exec.Command(path, "sign", "a", "1").Run() == nil {
		return path, nil
	}
	path, err := exec.LookPath("cluster")
	if err != nil {
		return "", fmt.Errorf(
			"want the program cluster beside this one or on the PATH, found none: 'make build' makes both: %w", err)
	}
	return filepath.Abs(path)
}

// New writes the configuration and the keys of a cluster into a new folder.
func New(ctx context.Context, program, dir string) (c *Cluster, err error) {
	defer rescue.Caught(&err)
	rescue.Check(os.MkdirAll(filepath.Dir(dir), 0o755))
	rescue.Check(os.Mkdir(dir, 0o755))
	c = &Cluster{Dir: dir, Program: program, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	file, err := c.Command(ctx, "example")
	if err != nil {
		return nil, fmt.Errorf("%s: want a program cluster, found none that works: %w", program, err)
	}
	ports := rescue.Must(freeport.Take(6))
	for i := range 3 {
		c.doors = append(c.doors, "http://127.0.0.1:"+ports[i])
		c.add(c.doors[i])
		file = strings.Replace(file, fmt.Sprintf(":800%d", i+1), ":"+ports[i], 1)
		file = strings.Replace(file, fmt.Sprintf(":700%d", i+1), ":"+ports[i+3], 1)
	}
	file = strings.Replace(file, "\n[nodes",
		fmt.Sprintf("\n# Small, so that there are many of them in a short run.\ncheckpoint_bytes = %d\n\n[nodes",
			checkpoint), 1)
	rescue.Check(os.WriteFile(filepath.Join(dir, "cluster.toml"), []byte(file), 0o644))
	_, err = c.Command(ctx, "keys")
	return c, err
}

func (c *Cluster) add(door string) *Node {
	n := &Node{Name: fmt.Sprintf("N%d", len(c.names)+1), cluster: c, program: c.Program, door: door}
	c.Nodes, c.names = append(c.Nodes, n), append(c.names, n.Name)
	return n
}

// Add adds a node that will join to the cluster's file. Running nodes do not read the file again.
func (c *Cluster) Add() (n *Node, section string, err error) {
	defer rescue.Caught(&err)
	ports := rescue.Must(freeport.Take(2))
	n = c.add("http://127.0.0.1:" + ports[0])
	section = fmt.Sprintf("[nodes.%s]\naddress = \"127.0.0.1:%s\"\nhttp = \"127.0.0.1:%s\"\njoins = true\n", n.Name,
		ports[1], ports[0])
	file := rescue.Must(os.OpenFile(filepath.Join(c.Dir, "cluster.toml"), os.O_APPEND|os.O_WRONLY, 0))
	_, err = file.WriteString("\n" + section)
	return n, section, errors.Join(err, file.Close())
}

// checkpoint is the number of bytes between checkpoints: a few hundred commands.
const checkpoint = 20_000

// Command runs a command of the program in the cluster's folder, and returns its output.
func (c *Cluster) Command(ctx context.Context, args ...string) (output string, err error) {
	command := exec.CommandContext(ctx, c.Program, args...)
	command.Dir = c.Dir
	text, err := command.Output()
	if failed := (*exec.ExitError)(nil); errors.As(err, &failed) {
		err = fmt.Errorf("exit code %d: %s", failed.ExitCode(), strings.TrimSpace(string(failed.Stderr)))
	}
	return string(text), err
}

// Start starts the node's process, which ends with its standard input, and so with this program.
func (n *Node) Start(flags ...string) error {
	log, err := os.OpenFile(filepath.Join(n.cluster.Dir, n.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	journals := "journals"
	if n.program != n.cluster.Program {
		journals = filepath.Join(journals, mixed.Later)
	}
	args := []string{"serve", "--node", n.Name, "--trace", journals, "--until-eof"}
	process := exec.Command(n.program, append(args, flags...)...)
	process.Dir, process.Stderr = n.cluster.Dir, log
	if _, err := process.StdinPipe(); err != nil {
		return err
	}
	if err := process.Start(); err != nil {
		return err
	}
	ended := make(chan struct{})
	go func() {
		_ = process.Wait() // its exit code is in ProcessState
		close(ended)
	}()
	n.process, n.ended = process, ended
	return nil
}

// Stop sends a signal to the node's process and waits for its end.
func (n *Node) Stop(signal os.Signal) {
	if n.process == nil {
		return
	}
	_ = n.process.Process.Signal(signal) // it has ended already, if that fails
	select {
	case <-n.ended:
	case <-time.After(20 * time.Second): // a node that takes so long does not notice
		_ = n.process.Process.Kill()
		<-n.ended
	}
	n.process = nil
}

// Stop ends all nodes at the same time.
func (c *Cluster) Stop(signal os.Signal) {
	var wait sync.WaitGroup
	for _, n := range c.Nodes {
		wait.Go(func() { n.Stop(signal) })
	}
	wait.Wait()
	c.http.CloseIdleConnections()
}

// Close kills the nodes that still run.
func (c *Cluster) Close() { c.Stop(syscall.SIGKILL) }

// crashed returns an error if the process has ended by itself.
func (n *Node) crashed() error {
	if n.process == nil {
		return nil
	}
	select {
	case <-n.ended:
	default:
		return nil
	}
	last, err := n.lastLog("")
	return cmp.Or(err, fmt.Errorf("want %s to run, found that it has ended: %s", n.Name, last))
}

// lastLog returns the last line of the node's log that has the text.
func (n *Node) lastLog(text string) (string, error) {
	log, err := os.ReadFile(filepath.Join(n.cluster.Dir, n.Name+".log"))
	if err != nil {
		return "", err
	}
	lines := strings.Split(strings.TrimSpace(string(log)), "\n")
	for _, line := range slices.Backward(lines) {
		if strings.Contains(line, text) {
			return line, nil
		}
	}
	return "", fmt.Errorf("want %q in the log of %s, found it nowhere", text, n.Name)
}

// status returns the status of each node, or nil if the node does not answer.
func (c *Cluster) status(ctx context.Context) ([]*member.Status, error) {
	client := door.Client{HTTP: c.http}
	all := make([]*member.Status, len(c.Nodes))
	for i, n := range c.Nodes {
		if err := n.crashed(); err != nil {
			return nil, err
		}
		s := new(member.Status)
		if n.process != nil && client.Ask(ctx, n.door, http.MethodGet, "/status", "", nil, s) == nil {
			all[i] = s
		}
	}
	return all, ctx.Err()
}

// await waits until the nodes have a status.
func (c *Cluster) await(ctx context.Context, what string, are func([]*member.Status) bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		all, err := c.status(ctx)
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("want %s within %v, found otherwise", what, patience)
		case err != nil:
			return err
		case are(all):
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// patience is the time limit of each wait, for a busy machine.
const patience = time.Minute

// level reports whether all nodes have executed the same slots, under a leader.
func level(all []*member.Status) bool {
	leads := false
	for _, s := range all {
		if s == nil || !s.Joined || s.Slot != all[0].Slot || s.Slot < s.Known {
			return false
		}
		leads = leads || s.Leads
	}
	return leads
}

// vote reports whether exactly these nodes vote, and all disks know that.
func vote(all []*member.Status) bool {
	for _, s := range all {
		if s == nil || !s.Votes || len(s.Members) != len(all) || len(s.Voters) != len(all) {
			return false
		}
		if slices.ContainsFunc(s.Voters, func(v paxos.Voter) bool { return s.Checkpoint < v.From }) {
			return false
		}
	}
	return true
}

// leader finds the node that leads.
func (c *Cluster) leader(ctx context.Context) (leader *Node, err error) {
	err = c.await(ctx, "a leader", func(all []*member.Status) bool {
		highest := paxos.NullBallot
		for i, s := range all {
			if s != nil && s.Leads && highest.Less(s.Ballot) {
				leader, highest = c.Nodes[i], s.Ballot
			}
		}
		return leader != nil
	})
	return leader, err
}
