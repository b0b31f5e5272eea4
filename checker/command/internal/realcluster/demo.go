package realcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"multipaxos/checker/linear"
)

// A script is a sequence of steps that is narrated as it runs.
type script struct {
	*Cluster
	ctx     context.Context
	out     io.Writer
	clients int
	steps   int
	load    *load
}

// Demo runs the cluster under load while nodes are killed, join, leave and lose their data, and
// explains each step. The nodes are stopped afterwards.
func (c *Cluster) Demo(ctx context.Context, out io.Writer, clients int) error {
	s := &script{Cluster: c, ctx: ctx, out: out, clients: clients}
	return s.run(s.startNodes, s.startClients, s.failOver, s.addTwoNodes, s.promoteLearner, s.removeFirstNode,
		s.replaceDataDirectory, s.failOverWithBareQuorum, s.shutDown)
}

// run runs the steps until one fails, and then stops the clients and the nodes.
func (s *script) run(steps ...func() error) error {
	defer s.Close()
	err := inOrder(steps...)
	if s.load != nil {
		err = errors.Join(err, s.load.close())
	}
	return err
}

func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// announce prints a step with the commands that do the same by hand.
func (s *script) announce(text string, commands ...string) {
	s.steps++
	fmt.Fprintf(s.out, "\n%d. %s\n", s.steps, text)
	for _, command := range commands {
		fmt.Fprintf(s.out, "   $ %s\n", command)
	}
}

func (s *script) printf(format string, args ...any) {
	text := strings.TrimSpace(fmt.Sprintf(format, args...))
	fmt.Fprintf(s.out, "   %s\n", strings.ReplaceAll(text, "\n", "\n   "))
}

// command returns a step that runs a command and prints it with its output.
func (s *script) command(args ...string) func() error {
	return func() error {
		s.printf("$ cluster %s", strings.Join(args, " "))
		output, err := s.Command(s.ctx, args...)
		if err != nil {
			return fmt.Errorf("cluster %s: %w", strings.Join(args, " "), err)
		}
		s.printf("%s", output)
		return nil
	}
}

func (s *script) startNodes() error {
	commands := []string{"cluster serve --node N1 --join", "cluster serve --node N2 --join",
		"cluster serve --node N3 --join", "cluster init"}
	s.announce("Three nodes start, each a process with its own data directory, and form a cluster.", commands...)
	if err := s.bootstrap(s.ctx); err != nil {
		return err
	}
	return s.command("status")()
}

func (s *script) startClients() (err error) {
	s.announce("The bank works. Deposits are signed with the teller's key.")
	if err := inOrder(s.command("deposit", "carol", "7"), s.command("transfer", "alice", "bob", "5")); err != nil {
		return err
	}
	s.announce(fmt.Sprintf("%d clients deposit, transfer and read from now on.", s.clients))
	if s.load, err = s.startLoad(s.ctx, s.clients); err != nil {
		return err
	}
	return s.showProgress()
}

// showProgress waits for responses to the clients, and prints how long they took.
func (s *script) showProgress() error {
	start := time.Now()
	if err := s.load.awaitResponses(s.ctx, 1); err != nil {
		return err
	}
	first := time.Since(start)
	if err := s.load.awaitResponses(s.ctx, 200); err != nil {
		return err
	}
	s.printf("The next response came after %d ms, and 200 more within %.1f s.", first.Milliseconds(),
		time.Since(start).Seconds())
	return nil
}

// stop sends a signal to a node, and notes that in the history.
func (s *script) stop(n *Node, signal syscall.Signal) {
	s.load.note(n, linear.NoteCrash, signal.String())
	n.Stop(signal)
}

// start starts a node and waits until it has caught up.
func (s *script) start(n *Node, note string, flags ...string) error {
	if err := n.Start(flags...); err != nil {
		return err
	}
	s.load.note(n, linear.NoteRestart, note)
	return s.awaitCaughtUp(s.ctx, n)
}

// killAndRestartLeader shows that the others go on without the leader.
func (s *script) killAndRestartLeader(explanation string) error {
	leader, err := s.leader(s.ctx)
	if err != nil {
		return err
	}
	s.announce(fmt.Sprintf("The leader, %s, is killed. %s", leader.Name, explanation),
		fmt.Sprintf("kill -9 %d", leader.process.Process.Pid))
	s.stop(leader, syscall.SIGKILL)
	if err := inOrder(s.showProgress, s.command("status")); err != nil {
		return err
	}
	s.announce(leader.Name+" restarts from its data directory and catches up.", "cluster serve --node "+leader.Name)
	start := time.Now()
	if err := s.start(leader, "restarted"); err != nil {
		return err
	}
	s.printf("It caught up within %.1f s.", time.Since(start).Seconds())
	return nil
}

func (s *script) failOver() error { return s.killAndRestartLeader("Another node takes over.") }

// failOverWithBareQuorum shows that the replaced data directory votes.
func (s *script) failOverWithBareQuorum() error {
	return s.killAndRestartLeader("The other three continue, which takes all of their votes.")
}

// showStable waits until all members vote, and prints the status.
func (s *script) showStable() error {
	start := time.Now()
	if err := s.await(s.ctx, "all members to vote", stable); err != nil {
		return err
	}
	s.printf("All members vote after %.1f s.", time.Since(start).Seconds())
	return inOrder(s.command("status"), s.showProgress)
}

func (s *script) addTwoNodes() error {
	var sections, commands []string
	for _, key := range []string{"joins", "learner"} {
		n, section, err := s.add(key)
		if err != nil {
			return err
		}
		sections, commands = append(sections, section), append(commands, "cluster serve --node "+n.Name+" --join")
	}
	s.announce("Two nodes join the running cluster. Only their configuration needs the two new sections.", commands...)
	s.printf("%s", strings.Join(sections, "\n"))
	for _, n := range s.Nodes[3:] {
		if err := s.start(n, "joined", "--join"); err != nil {
			return err
		}
	}
	return s.load.awaitResponses(s.ctx, 20) // The learner gets copies of these decisions.
}

func (s *script) promoteLearner() error {
	n := s.Nodes[4]
	s.announce(n.Name+" is a learner. It is killed, restarts from the decisions that it has stored, and is promoted.",
		fmt.Sprintf("kill -9 %d", n.process.Process.Pid), "cluster serve --node "+n.Name)
	s.stop(n, syscall.SIGKILL)
	if err := s.start(n, "restarted"); err != nil {
		return err
	}
	return inOrder(s.command("promote", n.Name), s.showStable)
}

func (s *script) removeFirstNode() error {
	n := s.Nodes[0]
	s.announce(n.Name + " is removed.")
	if err := s.command("remove", n.Name)(); err != nil {
		return err
	}
	s.printf("$ kill %d", n.process.Process.Pid)
	s.stop(n, syscall.SIGTERM)
	s.Nodes = s.Nodes[1:]
	return s.showStable()
}

func (s *script) replaceDataDirectory() error {
	leader, err := s.leader(s.ctx)
	if err != nil {
		return err
	}
	n := s.Nodes[0]
	if n == leader {
		n = s.Nodes[1]
	}
	dir := filepath.Join("data", n.Name)
	s.announce(n.Name+" stops and loses its data directory. It refuses to start with an empty one.",
		fmt.Sprintf("kill %d", n.process.Process.Pid), fmt.Sprintf("mv %s %s.lost", dir, dir),
		"cluster serve --node "+n.Name)
	s.stop(n, syscall.SIGTERM)
	if err := os.Rename(filepath.Join(s.Dir, dir), filepath.Join(s.Dir, dir+".lost")); err != nil {
		return err
	}
	_, refusal := s.Command(s.ctx, "serve", "--node", n.Name, "--until-eof")
	if refusal == nil || !strings.Contains(refusal.Error(), "data directory is not initialized") {
		return errors.Join(fmt.Errorf("%s did not reject its empty data directory", n.Name), refusal)
	}
	s.printf("%v", refusal)

	s.announce(n.Name+" joins again. It has lost its promises, so it votes only in slots after it has caught up.",
		"cluster serve --node "+n.Name+" --join")
	if err := s.start(n, "joined with an empty data directory", "--join"); err != nil {
		return err
	}
	return s.showStable()
}

func (s *script) shutDown() error {
	var commands []string
	for _, n := range s.Nodes {
		commands = append(commands, "cluster serve --node "+n.Name)
	}
	s.announce("The clients and the nodes stop. The data directories remain, so these commands restart the nodes:",
		commands...)
	if err := s.finish(s.ctx, s.load); err != nil {
		return err
	}
	s.printf("%d operations completed. The bank holds its initial total plus the %d that were deposited.",
		s.load.responses, s.load.deposited)
	return nil
}
