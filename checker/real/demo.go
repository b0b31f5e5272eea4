package real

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
	"multipaxos/impl/member"
	"multipaxos/internal/rescue"
)

// demo describes its steps for a person. Its methods end it at the first error.
type demo struct {
	*Cluster
	ctx   context.Context
	out   io.Writer
	steps int
	load  *load
}

// Demo has clients use the cluster while nodes are killed, join, leave and lose a disk, and
// explains each step. It ends the nodes.
func (c *Cluster) Demo(ctx context.Context, out io.Writer, clients int) error {
	d := &demo{Cluster: c, ctx: ctx, out: out}
	return d.play(func() {
		d.found()
		d.use(clients)
		d.killLeader()
		d.grow()
		d.remove()
		d.loseDisk()
		d.killOneMore()
		d.end()
	})
}

// play runs the steps, and then ends the clients and the nodes.
func (d *demo) play(steps func()) (err error) {
	defer d.Close()
	defer func() {
		if d.load != nil {
			err = errors.Join(err, d.load.close())
		}
	}()
	defer rescue.Caught(&err)
	steps()
	return nil
}

// step announces the next step, with the command by which a person does the same.
func (d *demo) step(text string, commands ...string) {
	d.steps++
	fmt.Fprintf(d.out, "\n%d. %s\n", d.steps, text)
	for _, command := range commands {
		fmt.Fprintf(d.out, "   $ %s\n", command)
	}
}

func (d *demo) say(format string, args ...any) {
	text := strings.TrimSpace(fmt.Sprintf(format, args...))
	fmt.Fprintf(d.out, "   %s\n", strings.ReplaceAll(text, "\n", "\n   "))
}

// run runs a command, and shows it with its output.
func (d *demo) run(args ...string) {
	d.say("$ cluster %s", strings.Join(args, " "))
	output, err := d.Command(d.ctx, args...)
	if err != nil {
		rescue.Fail(fmt.Errorf("cluster %s: %w", strings.Join(args, " "), err))
	}
	d.say("%s", output)
}

func (d *demo) found() {
	d.step("Three nodes start. Each is a process with a disk of its own. N1 founds the cluster, the others join it.",
		"cluster serve --node N1 --found", "cluster serve --node N2 --join", "cluster serve --node N3 --join")
	for i, n := range d.Nodes {
		rescue.Check(n.Start([]string{"--found", "--join", "--join"}[i]))
	}
	rescue.Check(d.await(d.ctx, "three nodes with a vote", func(all []*member.Status) bool {
		return vote(all) && level(all)
	}))
	d.run("status")
}

func (d *demo) use(clients int) {
	d.step("The bank works. Only the teller's key signs deposits.")
	d.run("deposit", "carol", "7")
	d.run("transfer", "alice", "bob", "5")
	d.step(fmt.Sprintf("%d clients come. They deposit, transfer and read from now on, whatever happens.", clients))
	d.load = rescue.Must(d.newLoad(d.ctx, clients))
	d.goOn()
}

// goOn shows that the clients get answers.
func (d *demo) goOn() {
	start := time.Now()
	rescue.Check(d.load.await(d.ctx, 1))
	first := time.Since(start)
	rescue.Check(d.load.await(d.ctx, 200))
	d.say("The next answer came after %d ms, and 200 more in %.1f s.", first.Milliseconds(),
		time.Since(start).Seconds())
}

// killLeading kills the leader, and waits until the others answer. why follows its name.
func (d *demo) killLeading(why string) *Node {
	leader := rescue.Must(d.leader(d.ctx))
	d.step(leader.Name+" "+why, fmt.Sprintf("kill -9 %d", leader.process.Process.Pid))
	d.load.note(leader, linear.NoteCrash, "killed")
	leader.Stop(syscall.SIGKILL)
	d.goOn()
	return leader
}

func (d *demo) killLeader() {
	leader := d.killLeading("leads, so it is killed without a warning. Another node takes over.")
	d.run("status")
	d.step(leader.Name+" starts again on its disk, and learns what it missed.", "cluster serve --node "+leader.Name)
	start := time.Now()
	d.restart(leader)
	d.say("It had caught up after %.1f s.", time.Since(start).Seconds())
	d.goOn()
}

// restart starts a node on its disk, and waits until it has caught up.
func (d *demo) restart(n *Node) {
	rescue.Check(n.Start())
	d.load.note(n, linear.NoteRestart, "started on its disk")
	rescue.Check(d.caughtUp(n))
}

// caughtUp waits until a node has executed the slots that the others had at first.
func (d *demo) caughtUp(n *Node) error {
	target := uint64(0)
	return d.await(d.ctx, n.Name+" as far as the others", func(all []*member.Status) bool {
		for i, s := range all {
			if s != nil && target == 0 && d.Nodes[i] != n {
				target = uint64(s.Slot)
			}
		}
		for i, s := range all {
			if s != nil && target > 0 && d.Nodes[i] == n {
				return s.Joined && uint64(s.Slot) >= target
			}
		}
		return false
	})
}

// loseDisk replaces the disk of a follower.
func (d *demo) loseDisk() {
	n := d.Nodes[0]
	if n == rescue.Must(d.leader(d.ctx)) {
		n = d.Nodes[1]
	}
	disk := filepath.Join("data", n.Name)
	d.step(fmt.Sprintf("%s stops and loses its disk. The new one is empty, so the node is refused.", n.Name),
		fmt.Sprintf("kill %d", n.process.Process.Pid), fmt.Sprintf("mv %s %s.lost", disk, disk))
	d.load.note(n, linear.NoteCrash, "stopped")
	n.Stop(syscall.SIGTERM)
	rescue.Check(os.Rename(filepath.Join(d.Dir, disk), filepath.Join(d.Dir, disk+".lost")))
	d.say("$ cluster serve --node %s", n.Name)
	ctx, cancel := context.WithTimeout(d.ctx, patience)
	defer cancel()
	_, refusal := d.Command(ctx, "serve", "--node", n.Name)
	if refusal == nil || !strings.Contains(refusal.Error(), "data directory is not initialized") {
		rescue.Fail(fmt.Errorf("want %s refused with an empty disk, found %v", n.Name, refusal))
	}
	d.say("%v", refusal)

	d.step(n.Name+
		" joins once more. It votes again once it knows what the others know, in later slots only: its new disk has promised nothing.",
		"cluster serve --node "+n.Name+" --join")
	rescue.Check(n.Start("--join"))
	d.load.note(n, linear.NoteRestart, "joined with another disk")
	d.settled()
}

// settled waits until all members vote, and shows that.
func (d *demo) settled() {
	start := time.Now()
	rescue.Check(d.await(d.ctx, "all members with a vote", vote))
	d.say("All members have a vote after %.1f s.", time.Since(start).Seconds())
	d.run("status")
	d.goOn()
}

// grow has two nodes join.
func (d *demo) grow() {
	var sections, commands []string
	for range 2 {
		n, section, err := d.Add()
		rescue.Check(err)
		sections, commands = append(sections, section), append(commands, "cluster serve --node "+n.Name+" --join")
	}
	d.step("Two nodes join the running cluster. Their file has two more sections; the others may keep theirs.",
		commands...)
	d.say("%s", strings.Join(sections, "\n"))
	for _, n := range d.Nodes[3:] {
		rescue.Check(n.Start("--join"))
		d.load.note(n, linear.NoteRestart, "joined")
	}
	d.settled()
}

// remove removes a founder.
func (d *demo) remove() {
	n := d.Nodes[0]
	d.step(n.Name + ", which founded the cluster, leaves it.")
	d.run("remove", n.Name)
	d.say("$ kill %d", n.process.Process.Pid)
	d.load.note(n, linear.NoteCrash, "left")
	n.Stop(syscall.SIGTERM)
	d.Nodes = d.Nodes[1:]
	d.settled()
}

// killOneMore shows that the new disk votes: without it, the others are no majority.
func (d *demo) killOneMore() {
	leader := d.killLeading("leads now, and is killed. The three others go on: each of their votes is needed.")
	d.say("$ cluster serve --node %s", leader.Name)
	d.restart(leader)
}

func (d *demo) end() {
	var commands []string
	for _, n := range d.Nodes {
		commands = append(commands, "cluster serve --node "+n.Name)
	}
	d.step("The clients leave, and the nodes stop. Their disks remain, so each of these starts a node again:",
		commands...)
	rescue.Check(d.finish(d.ctx, d.load))
	d.say("%d operations were answered. The bank holds what it held before and the %d that were deposited.",
		d.load.answers, d.load.deposited)
}

// finish ends the clients, waits until all nodes are level, and ends them.
func (c *Cluster) finish(ctx context.Context, l *load) error {
	if err := l.end(ctx); err != nil {
		return err
	}
	if err := c.await(ctx, "all nodes equally far", level); err != nil {
		return err
	}
	c.Stop(syscall.SIGTERM)
	return nil
}
