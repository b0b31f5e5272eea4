package router

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A new leader drops the commands that arrive before it leads. On a long link its next list comes
// late, and each leader would be left for that one loss.
func TestFirstLossOnARouteIsExcusedWhateverCameBefore(t *testing.T) {
	for name, history := range map[string]func(*cluster){
		"nothing": func(r *cluster) { r.lose() },
		"a repaired loss": func(r *cluster) {
			r.lose()
			r.wait(time.Millisecond)
			r.RepeatLost(2, r.env.Now, nil)
			r.run(turnLength)
			r.serve(2)
			r.lose()
		},
		"a detour": func(r *cluster) {
			r.peer[2].losesCommands = true
			r.lose()
			for _, hop := range []paxos.NodeID{3, 2} {
				for i := 0; !slices.Contains(r.run(turnLength).hops, hop); i++ {
					require.Less(t, i, 1000)
				}
			}
		},
	} {
		r := newCluster(t, 2)
		history(r)
		r.peer[2] = fakePeer{losesCommands: true, sendsNoList: true}
		r.wait(time.Millisecond)
		pingedAt := r.env.Now
		for range 2 { // The duplicate says nothing about the second copy.
			r.RepeatLost(2, pingedAt, nil)
			r.run(turnLength)
		}
		require.Empty(t, r.run(longRun/4).hops, name)
	}
}

func TestCommandThatAPingHasOvertakenIsNoReasonToLeave(t *testing.T) {
	r := newCluster(t, 2)
	r.peer[2] = fakePeer{losesCommands: true, sendsNoList: true}
	r.wait(time.Hour)
	c, pingedAt := r.lose(), r.env.Now.Add(time.Millisecond)
	r.wait(turnLength)
	r.RepeatLost(2, pingedAt, nil)
	r.run(turnLength)
	r.RepeatLost(2, pingedAt.Add(time.Millisecond), peermsg.IDRanges{}.With(c.ID))
	require.Empty(t, r.run(longRun/4).hops)
}

func TestLeaderThatIsHeardWithinEachTimeoutIsKept(t *testing.T) {
	r := newCluster(t, 2)
	r.peer[2].isDown = true
	r.lose()
	for range 10 {
		r.hear(2)
		require.Empty(t, r.run(hopTimeout).hops)
	}
}

// Each suspicion may cost an election, and each copy takes room on a link that is already failing.
func TestVainSearchForARouteIsPatientAndRepeatsOnlyWhatIsLost(t *testing.T) {
	r := newCluster(t, 2)
	r.members = paxos.AddressesOf(1, 2)
	r.lose()
	held := r.lose()
	r.peer[2] = fakePeer{losesCommands: true, held: []uint64{held.ID}}
	sentAt, suspectedAt := r.env.Now, time.Time{}
	r.run(longRun, func() {
		if r.SuspectsLeader() {
			require.Greater(t, r.env.Since(suspectedAt), paxos.LeaderTimeout/2)
			suspectedAt = r.env.Now
		}
	})
	require.NotZero(t, suspectedAt)
	require.Equal(t, sentAt, held.ForwardedAt)
}

func TestCommandThatWaitsForRoomOnItsLinkShowsAStall(t *testing.T) {
	r := newCluster(t, 2)
	r.peer[2].sendsNoList = true
	r.submit(2*base.LargeMessage, 0)
	r.run(turnLength)
	r.Redirect(2)
	s := r.run(longRun)
	require.Empty(t, s.hops)
	require.Positive(t, s.stalls)
}
