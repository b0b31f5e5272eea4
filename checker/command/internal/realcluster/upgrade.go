package realcluster

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/transport/chunked"
)

const (
	// stallAllowance is how much longer clients may stall in a mixed-version cluster than after the
	// slowest failover among identical binaries.
	stallAllowance = 500 * time.Millisecond
	// maxConsecutiveStalls excessive stalls fail the test. Fewer may be caused by a busy machine.
	maxConsecutiveStalls = 3
	// largeCommand is a size at which nodes use the bulk connection and longer timeouts.
	largeCommand = 300_000
)

// An upgrade is the script of a rolling upgrade.
type upgrade struct {
	script
	newBinary    string
	learner      *Node           // not among the Nodes
	uniformStall time.Duration   // the longest failover while all nodes ran the same binary
	mixedStall   time.Duration   // the longest failover while they did not
	takeovers    map[string]bool // the versions that have won an election with a voter of the other one
	excessive    map[string]int  // consecutive excessive stalls, by cause
	paid         int             // the deposits of 1 to the payee
}

// Upgrade replaces Program with another binary on one node after another, under load, and explains
// each step. Every node is upgraded, rolled back and upgraded again. Leaders are killed between the
// steps, so that each version takes over from the other. The whole cluster then returns to the
// old binary and is upgraded once more. Both binaries deposit after each change. Finally a node
// starts on the directory of another cluster, the old binary restores a snapshot, and the bank gets
// its latest version. The nodes must then have equal states, and are stopped.
func (c *Cluster) Upgrade(ctx context.Context, out io.Writer, program string, clients int) error {
	u := &upgrade{script: script{Cluster: c, ctx: ctx, out: out, clients: clients}, newBinary: program,
		takeovers: map[string]bool{}, excessive: map[string]int{}}
	defer u.stopLearner()
	var a, b, last *Node
	chooseOrder := func() (err error) {
		if a, err = u.leader(ctx); err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n == a })
		b, last = others[0], others[1]
		return nil
	}
	if err := u.run(u.startNodesWithLargeState, u.startClients, u.addLearner, u.killEachLeader, chooseOrder,
		func() error { return u.switchBinaries(a, a, a) }, u.killEachLeader,
		func() error { return u.switchBinaries(b, a, b, b, a) }, u.killEachLeader,
		// One node stays old while the last one is rolled back, because that needs a mixed cluster.
		func() error { return u.switchBinaries(a, last, last, last, a) }, u.killEachLeader,
		func() error { return u.switchBinaries(b, last, a, b, last, a) }, u.stopLearner,
		func() error { return u.startForeignDirectory(last) },
		u.restoreWithOldBinary, u.shutDown, u.upgradeBank,
	); err != nil {
		return err
	}
	u.printf("The longest failover took %.2f s among identical binaries, and %.2f s in the mixed cluster.",
		u.uniformStall.Seconds(), u.mixedStall.Seconds())
	return nil
}

// startNodesWithLargeState bootstraps with so many accounts that a snapshot is sent in chunks. It
// then removes them from the configuration, where they would slow down every start.
func (u *upgrade) startNodesWithLargeState() error {
	small, err := os.ReadFile(u.configPath())
	if err != nil {
		return err
	}
	large := bytes.Clone(small)
	for i := range chunked.PieceSize / 64 {
		large = fmt.Appendf(large, "%064d = 1\n", i)
	}
	return inOrder(func() error { return os.WriteFile(u.configPath(), large, 0o644) }, u.startNodes,
		func() error { return os.WriteFile(u.configPath(), small, 0o644) })
}

func (u *upgrade) addLearner() (err error) {
	u.announce("A learner is added. It follows each member to its new binary.")
	if u.learner, _, err = u.add("learner"); err != nil {
		return err
	}
	u.Nodes = u.Nodes[:len(u.Nodes)-1]
	return u.restartLearner(u.Program)
}

// restartLearner waits until the learner follows with the given binary.
func (u *upgrade) restartLearner(binary string) error {
	u.learner.Stop(syscall.SIGTERM)
	u.learner.binary = binary
	if err := u.learner.Start("--trace", ""); err != nil {
		return err
	}
	all := Cluster{Nodes: append(slices.Clip(u.Nodes), u.learner), http: u.http}
	return all.awaitCaughtUp(u.ctx, u.learner)
}

func (u *upgrade) stopLearner() error {
	if u.learner == nil {
		return nil
	}
	defer u.learner.Stop(syscall.SIGTERM)
	return u.learner.checkRunning()
}

func (u *upgrade) isNew(n *Node) bool { return n.binary == u.newBinary }

func (u *upgrade) version(n *Node) string {
	if u.isNew(n) {
		return "new"
	}
	return "old"
}

func (u *upgrade) describe(n *Node) string { return fmt.Sprintf("%s (%s)", n.Name, u.version(n)) }

// checkStall reports whether a stall was excessive, and returns an error if that keeps happening.
func (u *upgrade) checkStall(cause string, stall time.Duration) (excessive bool, err error) {
	limit := u.uniformStall + stallAllowance
	if stall <= limit {
		u.excessive[cause] = 0
		return false, nil
	}
	if u.excessive[cause]++; u.excessive[cause] >= maxConsecutiveStalls {
		err = fmt.Errorf("clients stalled for more than %v after %s, %d times in a row; the last stall took %v",
			limit, cause, maxConsecutiveStalls, stall)
	}
	return true, err
}

// switchBinaries restarts each node in turn with the binary that it is not running.
func (u *upgrade) switchBinaries(nodes ...*Node) error {
	for _, n := range nodes {
		verb, binary := "upgraded", u.newBinary
		if u.isNew(n) {
			verb, binary = "rolled back", u.Program
		}
		u.announce(fmt.Sprintf("%s is %s, and keeps its data directory.", n.Name, verb),
			fmt.Sprintf("kill %d", n.process.Process.Pid), binary+" serve --node "+n.Name)
		u.load.takeLongestStall()
		u.stop(n, syscall.SIGTERM)
		n.binary = binary
		if err := u.restart(n); err != nil {
			return err
		}
		stall := u.load.takeLongestStall()
		u.printf("It has caught up. Clients stalled for at most %.2f s.", stall.Seconds())
		if _, err := u.checkStall("a restart", stall); err != nil {
			return err
		}
		if err := cmp.Or(u.learner.checkRunning(), u.restartLearner(binary)); err != nil {
			return err
		}
		if err := u.depositDuringUpgrade(); err != nil {
			return err
		}
		// Each binary must write enough to leave both a checkpoint and a log for the other one.
		if err := inOrder(u.readAtEachNode, func() error { return u.load.awaitResponses(u.ctx, 300) }); err != nil {
			return err
		}
	}
	return nil
}

// readAtEachNode reads the balance of alice, which the clients do not change.
func (u *upgrade) readAtEachNode() error {
	client := httpapi.Client{HTTP: u.http}
	for _, n := range u.Nodes {
		var response struct{ Balance int64 }
		err := client.Send(u.ctx, n.url, http.MethodGet, "/accounts/alice", "", nil, &response)
		if err == nil && response.Balance != 95 {
			err = fmt.Errorf("got %d, want 95", response.Balance)
		}
		if err != nil {
			return fmt.Errorf("balance of alice at %s: %w", u.describe(n), err)
		}
	}
	return nil
}

// restart starts a node and waits until all nodes vote.
func (u *upgrade) restart(n *Node) error {
	if err := u.start(n, "started as "+u.describe(n)); err != nil {
		return err
	}
	return u.awaitEach(u.ctx, "all nodes to vote", func(s *member.Status) bool { return s.Votes })
}

// killEachLeader kills leaders until each node has led and each version has taken over from the
// other.
func (u *upgrade) killEachLeader() error {
	var versions []string
	mixed, hasLed := false, map[*Node]bool{}
	for _, n := range u.Nodes {
		versions = append(versions, u.describe(n))
		mixed = mixed || u.isNew(n) != u.isNew(u.Nodes[0])
	}
	u.announce("The leader is killed until all of " + strings.Join(versions, ", ") + " have led.")
	for kills := 0; len(hasLed) < len(u.Nodes) || mixed && len(u.takeovers) < 2; kills++ {
		if kills == 10*len(u.Nodes) {
			return fmt.Errorf("only %d of %s have led after %d kills", len(hasLed), strings.Join(versions, ", "), kills)
		}
		leader, excessive, err := u.measureFailover(mixed)
		if err != nil {
			return err
		}
		if !excessive {
			hasLed[leader] = true
		}
	}
	return u.failOverDuringLargeCommands()
}

// killLeader returns the killed leader, its successor, and how long the clients stalled.
func (u *upgrade) killLeader() (leader, successor *Node, stall time.Duration, err error) {
	if leader, err = u.leader(u.ctx); err != nil {
		return nil, nil, 0, err
	}
	u.load.takeLongestStall()
	u.stop(leader, syscall.SIGKILL)
	if err := u.load.awaitResponses(u.ctx, 50); err != nil {
		return nil, nil, 0, fmt.Errorf("after %s was killed: %w", u.describe(leader), err)
	}
	stall = u.load.takeLongestStall()
	if successor, err = u.leader(u.ctx); err == nil {
		u.printf("%s was killed, and %s took over after %.2f s.", u.describe(leader), u.describe(successor),
			stall.Seconds())
	}
	return leader, successor, stall, err
}

// measureFailover kills the leader, checks the stall, and restarts the node.
func (u *upgrade) measureFailover(mixed bool) (leader *Node, excessive bool, err error) {
	leader, successor, stall, err := u.killLeader()
	if err != nil {
		return nil, false, err
	}
	if !mixed {
		u.uniformStall = max(u.uniformStall, stall)
		return leader, false, u.restart(leader)
	}
	cause := "an election among identical binaries"
	voter := u.Nodes[slices.IndexFunc(u.Nodes, func(n *Node) bool { return n != leader && n != successor })]
	if u.isNew(voter) != u.isNew(successor) {
		cause = fmt.Sprintf("the %s binary was elected by the %s one", u.version(successor), u.version(voter))
		u.takeovers[u.version(successor)] = true
	}
	if excessive, err = u.checkStall(cause, stall); err != nil {
		return nil, false, err
	}
	if !excessive {
		u.mixedStall = max(u.mixedStall, stall)
	}
	return leader, excessive, u.restart(leader)
}

// failOverDuringLargeCommands repeats the failover until it is as fast as usual.
func (u *upgrade) failOverDuringLargeCommands() error {
	for excessive := true; excessive; {
		u.printf("Commands of %d kB are in flight.", largeCommand/1000)
		u.load.large.Store(5)
		time.Sleep(thinkTime)
		leader, _, stall, err := u.killLeader()
		if err == nil {
			excessive, err = u.checkStall("a failover during large commands", stall)
		}
		if err == nil {
			err = u.restart(leader)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startForeignDirectory runs a node on a data directory that the old binary has written for another
// cluster with the same name and members. Neither side may accept anything from the other.
func (u *upgrade) startForeignDirectory(n *Node) error {
	u.announce(n.Name + " starts on the data directory of another cluster with the same name.")
	dir, err := os.MkdirTemp("", "foreign")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	foreign, err := u.newNamesake(u.ctx, filepath.Join(dir, "bank"))
	if err != nil {
		return err
	}
	defer foreign.Close()
	if err := foreign.bootstrap(u.ctx); err != nil {
		return err
	}
	foreign.Stop(syscall.SIGTERM)
	config, err := os.ReadFile(u.configPath())
	if err != nil {
		return err
	}
	data := filepath.Join(foreign.Dir, "data")
	config = bytes.Replace(config, []byte(`data = "data"`), fmt.Appendf(nil, "data = %q", data), 1)
	if err := os.WriteFile(filepath.Join(u.Dir, "foreign.toml"), config, 0o644); err != nil {
		return err
	}
	upgraded := Cluster{Dir: u.Dir, Program: u.newBinary}
	inspect := func() (string, error) { return upgraded.Command(u.ctx, "salvage", filepath.Join(data, n.Name)) }
	before, err := inspect()
	if err != nil {
		return err
	}

	u.stop(n, syscall.SIGTERM)
	rejects := func(s *member.Status) bool { return len(s.Foreign) > 0 }
	if err := inOrder(
		func() error { return n.Start("--config", "foreign.toml", "--trace", "") },
		func() error { return u.awaitEach(u.ctx, "all nodes to report a rejection", rejects) },
		u.showProgress,
	); err != nil {
		return err
	}
	status, err := upgraded.Command(u.ctx, "status")
	if err != nil {
		return err
	}
	u.printf("$ cluster status\n%s", status)
	n.Stop(syscall.SIGTERM)
	after, err := inspect()
	if err != nil {
		return err
	}
	if after != before {
		return fmt.Errorf("the other cluster's directory has changed: got\n%swant\n%s", after, before)
	}
	u.printf("That directory still has its own decisions and votes. %s returns to the right one.", n.Name)
	return u.restart(n)
}

// restoreWithOldBinary bootstraps a second cluster from a snapshot, and compares their states.
func (u *upgrade) restoreWithOldBinary() error {
	u.announce("The old binary restores a snapshot of the upgraded cluster into a new cluster.")
	snapshot, err := u.snapshot(u.ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "restored")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	restored, err := New(u.ctx, u.Program, filepath.Join(dir, "bank"))
	if err != nil {
		return err
	}
	defer restored.Close()
	var backup bytes.Buffer
	compressor := gzip.NewWriter(&backup)
	_, err = io.WriteString(compressor, snapshot)
	if err := errors.Join(err, compressor.Close(),
		os.WriteFile(filepath.Join(restored.Dir, "backup"), backup.Bytes(), 0o600),
		restored.Nodes[0].run("restore", "backup"), restored.Nodes[1].Start("--join")); err != nil {
		return err
	}
	if err := restored.await(u.ctx, "the restored cluster", func(all []*member.Status) bool {
		return converged(all[:2])
	}); err != nil {
		return err
	}
	got, err := restored.snapshot(u.ctx)
	if err != nil {
		return err
	}
	// A snapshot begins with "bank", its format, and the teller's key, which the restore replaces.
	if !slices.Equal(strings.Fields(got)[3:], strings.Fields(snapshot)[3:]) {
		return errors.New("the restored cluster has different balances")
	}
	u.printf("All %d balances are equal.", len(strings.Fields(got)[3:]))
	return nil
}
