package realcluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"syscall"
	"time"

	"multipaxos/checker/linear"
)

// Kills runs the cluster under load and kills one, two or all nodes at random moments, until the
// given number of processes has been killed. Clients must keep getting responses, whose number
// Kills returns. The nodes are stopped afterwards.
func (c *Cluster) Kills(ctx context.Context, clients, kills int, progress func(done int)) (responses int, err error) {
	defer c.Close()
	if err := c.bootstrap(ctx); err != nil {
		return 0, err
	}
	l, err := c.startLoad(ctx, clients)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, l.close()) }()
	for done := 0; done < kills; progress(done) {
		count := min([]int{1, 1, 1, 1, 2, 2, 3}[rand.IntN(7)], kills-done)
		if err := c.killAndRestart(l, count); err != nil {
			return l.responseCount(), err
		}
		done += count
		if rand.IntN(4) == 0 {
			continue // Kill again before the nodes have caught up.
		}
		if err := l.awaitResponses(ctx, 1+rand.IntN(100)); err != nil {
			return l.responseCount(), err
		}
	}
	err = c.finish(ctx, l)
	return l.responseCount(), err
}

func (c *Cluster) killAndRestart(l *load, count int) error {
	victims := rand.Perm(len(c.Nodes))[:count]
	for _, i := range victims {
		l.note(c.Nodes[i], linear.NoteCrash, "killed")
		c.Nodes[i].Stop(syscall.SIGKILL)
		time.Sleep(time.Duration(rand.IntN(20)) * time.Millisecond)
	}
	for _, i := range victims {
		time.Sleep(time.Duration(rand.IntN(300)) * time.Millisecond)
		if err := c.Nodes[i].Start(); err != nil {
			return err
		}
		l.note(c.Nodes[i], linear.NoteRestart, "restarted")
	}
	return nil
}
