// Package realcluster runs clusters of real processes for "check cluster". It puts them under load
// on this machine, kills and upgrades their nodes, cuts their links, and records the clients'
// history and the nodes' journals for the checkers.
//
// # Network faults
//
// Each node runs in a network namespace of its own, and nftables drops packets between them, so
// that no sender gets an error. [Cuts] lists the faults, and [Cluster.RunCut] the bounds that the
// nodes must keep. The run is then verified like any other, and Porcupine checks its history too. A
// failure prints the command that repeats its cut. Without the privileges or the tools, the command
// says that it was skipped, and exits with 2.
package realcluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"multipaxos/checker/command/internal/twoversions"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/childproc"
	"multipaxos/internal/system/netns"
	"multipaxos/internal/testutil/freeport"
)

const (
	// checkpointBytes causes a checkpoint every few hundred commands.
	checkpointBytes = 20_000
	// waitTimeout limits each wait for the cluster. It allows for a busy machine.
	waitTimeout = time.Minute
)

// A Cluster is a bank on three or more nodes, each a process of "cluster serve".
type Cluster struct {
	// Dir holds the configuration, keys, data directories, logs and journals.
	Dir string
	// Program is the binary that nodes run unless they are upgraded.
	Program string
	// Nodes lists the members, sorted by name.
	Nodes []*Node
	// ConvergedSlot is the slot that all nodes had reached just before a complete run stopped them.
	ConvergedSlot paxos.Slot

	names []string // the names of all nodes that were ever members
	urls  []string // the URLs of the initial members
	http  *http.Client

	network *netns.Network // nil if the nodes use this machine's loopback interface
}

// A Node is a member of a Cluster. Its process may be down.
type Node struct {
	Name    string
	cluster *Cluster
	binary  string
	url     string
	process *exec.Cmd     // nil while the node is down
	exited  chan struct{} // closed when the process has exited

	namespace *netns.Namespace // nil unless the cluster has a network
}

// Program returns the path of the cluster binary, which must be next to this one or on the PATH.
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
		return "", errors.New("the cluster binary is neither next to this one nor on the PATH: run 'make build'")
	}
	return filepath.Abs(path)
}

// New writes the configuration and the keys of a three-node cluster into a new directory.
func New(ctx context.Context, program, dir string) (c *Cluster, err error) {
	c = &Cluster{Dir: dir, Program: program, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 100}}}
	if err := c.createDir(); err != nil {
		return nil, err
	}
	config, err := c.Command(ctx, "example")
	if err != nil {
		return nil, fmt.Errorf("%s is not a working cluster binary: %w", program, err)
	}
	ports, err := freeport.Take(6)
	if err != nil {
		return nil, err
	}
	for i := range 3 {
		c.urls = append(c.urls, c.newNode("127.0.0.1:"+ports[i]).url)
		config = strings.Replace(config, fmt.Sprintf(":800%d", i+1), ":"+ports[i], 1)
		config = strings.Replace(config, fmt.Sprintf(":700%d", i+1), ":"+ports[i+3], 1)
	}
	config = strings.Replace(config, "\n[nodes",
		fmt.Sprintf("\n# Small, so that a short run has many checkpoints.\ncheckpoint_bytes = %d\n\n[nodes",
			checkpointBytes), 1)
	return c, c.configure(ctx, config)
}

var nameSetting = regexp.MustCompile(`(?m)^cluster = .*`)

// newNamesake is like New, but the new cluster has the name of c. New alone would draw another.
func (c *Cluster) newNamesake(ctx context.Context, dir string) (*Cluster, error) {
	own, err := os.ReadFile(c.configPath())
	if err != nil {
		return nil, err
	}
	other, err := New(ctx, c.Program, dir)
	if err != nil {
		return nil, err
	}
	config, err := os.ReadFile(other.configPath())
	if err != nil {
		return nil, err
	}
	return other, os.WriteFile(other.configPath(), nameSetting.ReplaceAllLiteral(config, nameSetting.Find(own)), 0o644)
}

// createDir fails if the directory exists, because it would hold the files of another run.
func (c *Cluster) createDir() error {
	return cmp.Or(os.MkdirAll(filepath.Dir(c.Dir), 0o755), os.Mkdir(c.Dir, 0o700))
}

// configure writes the configuration, and creates the keys.
func (c *Cluster) configure(ctx context.Context, config string) error {
	if err := os.WriteFile(c.configPath(), []byte(config), 0o644); err != nil {
		return err
	}
	_, err := c.Command(ctx, "keys")
	return err
}

func (c *Cluster) configPath() string { return filepath.Join(c.Dir, "cluster.toml") }

func nodeName(index int) string { return fmt.Sprintf("N%d", index+1) }

func (c *Cluster) newNode(httpAddress string) *Node {
	n := &Node{Name: nodeName(len(c.names)), cluster: c, binary: c.Program, url: "http://" + httpAddress}
	c.Nodes, c.names = append(c.Nodes, n), append(c.names, n.Name)
	return n
}

// add appends the section of a new node to the configuration, with the key "joins" or "learner".
// Running nodes do not reread it.
func (c *Cluster) add(key string) (n *Node, section string, err error) {
	ports, err := freeport.Take(2)
	if err != nil {
		return nil, "", err
	}
	file, err := os.OpenFile(c.configPath(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return nil, "", err
	}
	n = c.newNode("127.0.0.1:" + ports[0])
	section = fmt.Sprintf("[nodes.%s]\naddress = \"127.0.0.1:%s\"\nhttp = \"127.0.0.1:%s\"\n%s = true\n", n.Name,
		ports[1], ports[0], key)
	_, err = file.WriteString("\n" + section)
	return n, section, errors.Join(err, file.Close())
}

// Command runs Program in the cluster's directory and returns its standard output.
func (c *Cluster) Command(ctx context.Context, args ...string) (output string, err error) {
	var stdout, stderr bytes.Buffer
	command := exec.CommandContext(ctx, c.Program, args...)
	command.Dir, command.Stdout, command.Stderr = c.Dir, &stdout, &stderr
	var hub *netns.Namespace
	if c.network != nil {
		hub = c.network.Hub
	}
	if err := startIn(hub, command); err != nil {
		return "", err
	}
	err = command.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("exit code %d: %s", exit.ExitCode(), strings.TrimSpace(stderr.String()))
	}
	return stdout.String(), err
}

// startIn starts a process in a network namespace, or in that of this process if it is nil.
func startIn(namespace *netns.Namespace, process *exec.Cmd) error {
	if namespace == nil {
		return process.Start()
	}
	return namespace.Start(process)
}

// bootstrap starts all nodes for the first time, creates the cluster, and waits until they vote.
func (c *Cluster) bootstrap(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := n.Start("--join"); err != nil {
			return err
		}
	}
	if _, err := c.Command(ctx, "init", "--timeout", waitTimeout.String()); err != nil {
		return fmt.Errorf("cluster init: %w", err)
	}
	return c.await(ctx, "all nodes to vote", func(all []*member.Status) bool { return stable(all) && converged(all) })
}

// Start starts the node's process. It exits when its standard input is closed, so it cannot outlive
// this process.
func (n *Node) Start(flags ...string) error { return n.run("serve", flags...) }

func (n *Node) run(command string, flags ...string) error {
	log, err := os.OpenFile(n.logPath(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	journals := "journals"
	if n.binary != n.cluster.Program {
		journals = filepath.Join(journals, twoversions.Later)
	}
	args := []string{command, "--node", n.Name, "--trace", journals, "--until-eof"}
	process := exec.Command(n.binary, append(args, flags...)...)
	process.Dir, process.Stderr = n.cluster.Dir, log
	if _, err := process.StdinPipe(); err != nil {
		return err
	}
	if err := startIn(n.namespace, process); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() {
		_ = process.Wait() // checkRunning reports an unexpected exit.
		close(exited)
	}()
	n.process, n.exited = process, exited
	return nil
}

func (n *Node) logPath() string { return filepath.Join(n.cluster.Dir, n.Name+".log") }

// Stop sends a signal to the node's process and waits for it to exit. After 20 s it kills it.
func (n *Node) Stop(signal os.Signal) {
	if n.process == nil {
		return
	}
	_ = n.process.Process.Signal(signal) // This fails only if the process has already exited.
	select {
	case <-n.exited:
	case <-time.After(20 * time.Second):
		_ = n.process.Process.Kill()
		<-n.exited
	}
	n.process = nil
}

// Stop stops all nodes concurrently.
func (c *Cluster) Stop(signal os.Signal) {
	var wg sync.WaitGroup
	for _, n := range c.Nodes {
		wg.Go(func() { n.Stop(signal) })
	}
	wg.Wait()
	c.http.CloseIdleConnections()
}

// Close kills the nodes that are still running, and releases their network namespaces, if any.
func (c *Cluster) Close() {
	c.Stop(syscall.SIGKILL)
	if c.network != nil {
		c.network.Close()
	}
}

// checkRunning returns an error with the last log line if the process has exited by itself.
func (n *Node) checkRunning() error {
	if n.process == nil {
		return nil
	}
	select {
	case <-n.exited:
	default:
		return nil
	}
	log, err := os.ReadFile(n.logPath())
	return errors.Join(fmt.Errorf("%s exited unexpectedly: %s", n.Name, childproc.LastLine(log)), err)
}

// statuses returns the status of each node, or nil for a node that does not respond.
func (c *Cluster) statuses(ctx context.Context) ([]*member.Status, error) {
	client := httpapi.Client{HTTP: c.http}
	all := make([]*member.Status, len(c.Nodes))
	for i, n := range c.Nodes {
		if err := n.checkRunning(); err != nil {
			return nil, err
		}
		s := new(member.Status)
		if n.process != nil && client.Send(ctx, n.url, http.MethodGet, "/status", "", nil, s) == nil {
			all[i] = s
		}
	}
	return all, ctx.Err()
}

// await polls the nodes until their statuses satisfy a condition.
func (c *Cluster) await(ctx context.Context, what string, condition func([]*member.Status) bool) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for {
		all, err := c.statuses(ctx)
		switch {
		case errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("timed out waiting for %s", what)
		case err != nil:
			return err
		case condition(all):
			return nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// awaitEach waits until every node responds with a status that satisfies a condition.
func (c *Cluster) awaitEach(ctx context.Context, what string, condition func(*member.Status) bool) error {
	return c.await(ctx, what, func(all []*member.Status) bool {
		return !slices.ContainsFunc(all, func(s *member.Status) bool { return s == nil || !condition(s) })
	})
}

// awaitCaughtUp waits until a node has applied the slots that another node had applied at first.
func (c *Cluster) awaitCaughtUp(ctx context.Context, n *Node) error {
	var target paxos.Slot
	self := slices.Index(c.Nodes, n)
	return c.await(ctx, n.Name+" to catch up", func(all []*member.Status) bool {
		for i, s := range all {
			if s != nil && target == 0 && i != self {
				target = s.Slot
			}
		}
		return target > 0 && all[self] != nil && all[self].Joined && all[self].Slot >= target
	})
}

// converged reports whether there is a leader and all nodes have applied the same slots.
func converged(all []*member.Status) bool {
	hasLeader := false
	for _, s := range all {
		if s == nil || !s.Joined || s.Slot != all[0].Slot || s.Slot < s.Known {
			return false
		}
		hasLeader = hasLeader || s.Leads
	}
	return hasLeader
}

// stable reports whether exactly these nodes vote, and each has that membership in a checkpoint.
func stable(all []*member.Status) bool {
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

// leader waits for a leader. If several nodes claim to lead, the highest ballot counts.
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

// finish stops the clients, waits for the nodes to converge, and shuts them down.
func (c *Cluster) finish(ctx context.Context, l *load) error {
	if err := l.stopAndVerify(ctx); err != nil {
		return err
	}
	if err := c.await(ctx, "the nodes to converge", func(all []*member.Status) bool {
		if !converged(all) {
			return false
		}
		c.ConvergedSlot = all[0].Slot
		return true
	}); err != nil {
		return err
	}
	c.Stop(syscall.SIGTERM)
	return nil
}
