package driver

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
)

// A userGroup makes the calls of one of Options.Users.Groups. It has its own sources of chance, so
// that the same calls arrive with the load control and without it.
type userGroup struct {
	*Load
	plan.UserGroup
	index   int
	until   time.Duration
	made    int
	waiting int
}

// runUsers returns when all calls of the users have.
func (l *Load) runUsers() {
	users := l.world.Users
	l.world.Hold(users.At)
	l.world.Logf("the users arrive")

	l.world.InParallel(len(users.Groups), func(i int) {
		g := &userGroup{Load: l, UserGroup: users.Groups[i], index: i, until: users.At + users.For}
		if g.Workers > 0 {
			l.world.InParallel(g.Workers, g.work)
		} else {
			g.arrive()
		}
	})
	l.check.NoHarm.End()
}

func (g *userGroup) random(worker int) *rand.Rand {
	return rand.New(rand.NewPCG(g.world.Seed, uint64(g.index+1)<<32|uint64(worker)))
}

// pause waits for d, and reports whether the users are still there.
func (g *userGroup) pause(d time.Duration) bool {
	g.world.Hold(min(d, g.until-g.world.Now))
	return g.world.Now < g.until
}

// work makes one call after another, at one node.
func (g *userGroup) work(worker int) {
	const retryAfter = 50 * time.Millisecond // a worker whose call is refused must not spin
	random := g.random(worker)
	for next := time.Duration(0); g.pause(next + time.Duration(2*random.Float64()*float64(g.Every))); {
		next = time.Microsecond
		if err := g.call(worker); err != nil && !env.TimedOut(err) {
			next = retryAfter
		}
	}
}

// arrive starts calls without waiting for earlier ones: as a Poisson process, or in bursts.
func (g *userGroup) arrive() {
	random := g.random(0)
	gap := func() time.Duration {
		switch {
		case g.Burst == 0:
			return time.Duration(min(random.ExpFloat64()/g.PerSecond*1e9, float64(g.until)))
		case g.made == 0:
			return time.Duration(random.Int64N(int64(min(g.Every, g.until-g.world.Now))))
		}
		return g.Every
	}

	for g.pause(gap()) {
		for range max(g.Burst, 1) {
			turn := g.made
			g.made++
			g.waiting++
			g.world.Go(func() {
				_ = g.call(turn)
				g.waiting--
			})
		}
	}
	g.world.WaitFor(func() bool { return g.waiting == 0 })
}

// call makes one call, at the node whose turn it is.
func (g *userGroup) call(turn int) error {
	nodes := plan.NodesOf(&g.world.Options, g.UserGroup)
	n := g.world.Node(nodes[turn%len(nodes)])
	for tried := 1; !n.Up() && tried < len(g.world.Nodes); tried++ {
		n = g.world.NodeAfter(n)
	}

	calledAt, timeout := g.world.Now, cmp.Or(g.Deadline, env.Never)
	prefix := env.User + strconv.Itoa(g.index) + "-"
	err := g.readOrInvoke(n, g.Reads, prefix, g.Size, timeout)
	g.check.NoHarm.Returned(g.index, calledAt, err)
	g.check.Progress.Milestone()
	return err
}
