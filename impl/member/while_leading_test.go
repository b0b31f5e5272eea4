package member

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
	"multipaxos/internal/testutil/await"
)

// ledBy returns a running cluster of three with the given leader.
func ledBy(t *testing.T, leader paxos.NodeID, options func(*Options)) *cluster {
	c := newCluster(t, 3, options)
	c.joined()
	require.NoError(t, c.nodes[leader].TransferLeadership(await.Context(t), leader))
	time.Sleep(2 * time.Second)
	return c
}

func TestLeaderTaskIsCanceledWithinThreeTimeouts(t *testing.T) {
	for name, fault := range map[string]func(c *cluster){
		"isolated":  func(c *cluster) { c.set(c.cut, 1, true) },
		"deaf":      func(c *cluster) { c.set(c.deaf, 1, true) },
		"transfer":  func(c *cluster) { go c.nodes[2].TransferLeadership(context.Background(), 2) },
		"shut down": func(c *cluster) { c.kill(1) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := ledBy(t, 1, nil)
				old := c.nodes[1]
				tokens, canceled := make(chan paxos.Ballot, 9), make(chan error, 9)
				for _, m := range c.nodes {
					go m.WhileLeading(t.Context(), func(ctx context.Context, token paxos.Ballot) {
						tokens <- token
						<-ctx.Done()
						canceled <- context.Cause(ctx)
					})
				}
				first := <-tokens
				time.Sleep(10*time.Second + 33*time.Millisecond)
				require.Empty(t, canceled)
				start := time.Now()
				fault(c)
				require.ErrorIs(t, <-canceled, ErrLeadershipLost)
				assert.Less(t, time.Since(start), 3*DefaultLeaderTimeout)
				assert.False(t, old.Status().Leads)
				c.invoke(2, "anne")
				assert.True(t, first.Less(<-tokens), "the successor has a higher token")
			})
		})
	}
}

func TestWhileLeadingReturnsWhenTheMemberStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newCluster(t, 1, nil).start(1)
		closed := make(chan struct{})
		time.AfterFunc(time.Minute, func() {
			m.Close()
			close(closed)
		})
		// The cleanup's Close would wait for a mutex, and so stop the clock that the first one needs.
		defer func() { <-closed }()
		runs := 0
		require.ErrorIs(t, m.WhileLeading(t.Context(), func(context.Context, paxos.Ballot) { runs++ }), ErrClosed)
		require.Equal(t, 1, runs, "a task that returns is not restarted in the same term")
	})
}

func TestIsolatedMemberReportsNoLeader(t *testing.T) {
	for _, isolated := range []paxos.NodeID{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			m := c.nodes[isolated]
			before := m.Status().LeaderChanges
			c.set(c.cut, isolated, true)
			time.Sleep(10 * time.Second)
			s := m.Status()
			assert.Zero(t, s.Leader)
			assert.Equal(t, before, s.LeaderChanges)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			assert.ErrorIs(t, m.TransferLeadership(ctx, isolated), ErrNotYet)
		})
	}
}

// In a partial partition, a deposed leader may still reach a member that follows its successor.
func TestPeerWithHigherPromiseDoesNotCountForQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := ledBy(t, 1, nil)
		node := c.nodes[1]
		require.NoError(t, node.Close())
		env, n, p := node.core.env, node.core.node, node.core.peers
		respond := func(promised paxos.Ballot) time.Time {
			env.Now = env.Now.Add(time.Second)
			p.HandleCondition(2, peermsg.PongCondition{Number: peermsg.UrgentPing | p.PingNumber(),
				Condition: peermsg.Condition{Disk: n.Replica.Voters.DiskOf(2), Promised: promised}})
			return p.LastQuorum(n)
		}
		supported := respond(n.Leader.BallotNum)
		require.Equal(t, env.Now, supported)
		require.Equal(t, supported, respond(paxos.Ballot{N: n.Leader.BallotNum.N + 1, Leader: 3}))
	})
}

func TestWhileLeadingWaitsForItsTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := ledBy(t, 1, nil).nodes[1]
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		err := m.WhileLeading(ctx, func(context.Context, paxos.Ballot) { time.Sleep(time.Minute) })
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Minute, time.Since(start))
	})
}

// The member knows that the token is stale, so the task must not go on until its evidence expires.
func TestLeaderTaskIsCanceledAtOnceByACloseOrAHigherBallot(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"close": func(c *cluster) { c.kill(1) },
		"ballot": func(c *cluster) {
			s := c.nodes[1].Status()
			prepare := paxos.Prepare{BallotNum: paxos.Ballot{N: s.Ballot.N + 1, Leader: 2}, Slot: s.Slot}
			c.receive[1](2, c.frameOf(wire.AppendMessage(nil, prepare)))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, tasks := ledBy(t, 1, nil), make(chan context.Context, 9)
			go c.nodes[1].WhileLeading(t.Context(), func(ctx context.Context, _ paxos.Ballot) { tasks <- ctx })
			task := await.Receive(t, "a task", tasks)
			end(c)
			time.Sleep(DefaultLeaderTimeout / 10)
			require.ErrorIs(t, context.Cause(task), ErrLeadershipLost, name)
		})
	}
}

// A sluggishContext delays the goroutine that checks it, as a busy scheduler might.
type sluggishContext struct{ context.Context }

func (c sluggishContext) Err() error {
	select {
	case <-c.Done():
	case <-time.After(10 * DefaultLeaderTimeout):
	}
	return c.Context.Err()
}

// A resource that has seen the other leader's token would reject the old task for ever.
func TestLeaderTaskGetsANewTokenEvenIfTheOtherTermWentUnnoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, tokens := ledBy(t, 1, nil).nodes[1], make(chan paxos.Ballot, 9)
		go m.WhileLeading(sluggishContext{t.Context()}, func(_ context.Context, token paxos.Ballot) { tokens <- token })
		first := await.Receive(t, "a task", tokens)
		require.NoError(t, m.TransferLeadership(await.Context(t), 2))
		require.NoError(t, m.TransferLeadership(await.Context(t), 1))
		require.True(t, first.Less(await.Receive(t, "another task", tokens)))
	})
}
