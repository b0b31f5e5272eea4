package transport

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/paxos"
)

// TestRandomRivals runs up to three processes as N2, on new disks and on copies, while they vote,
// freeze and stop, the vote moves, and N1 restarts. After each step, N1 must exchange frames with
// exactly the process that the rules of admission.go select.
func TestRandomRivals(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 12, Short: 1, Situations: []string{
		"superseded", "old copy", "voter preferred", "removed process yields", "incumbent stays", "frozen process replaced",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		withNet(t, func(t *testing.T, n testNet) {
			h := &rivalry{testNet: n, Run: r, file: filepath.Join(t.TempDir(), "peers"),
				voters: paxos.Voters{{Address: 2, Disk: 1}}, copies: []Votes{{1, 1}}}
			h.restartObserver()
			for range 30 {
				h.step()
				h.settle()
				h.verify()
			}
		})
	})
}

type rivalry struct {
	testNet
	*seeded.Run
	file     string
	observer *node
	rivals   [3]*rival
	chosen   *rival  // the observer's peer at the last check
	report   Votes   // what the observer must remember
	copies   []Votes // all states that a disk has had

	mu     sync.Mutex
	voters paxos.Voters
}

type rival struct {
	*node
	host   paxos.NodeID
	votes  Votes // guarded by the rivalry's mutex
	frozen bool
}

func (h *rivalry) restartObserver() {
	if h.observer != nil {
		require.NoError(h.t, h.observer.Close())
	}
	h.chosen = nil
	h.observer = h.start(1, 2, func(o *Options) {
		o.VotesFile = h.file
		o.Voters = func() paxos.Voters {
			h.mu.Lock()
			defer h.mu.Unlock()
			return h.voters
		}
	})
}

func (h *rivalry) startRival(place paxos.NodeID, votes Votes) *rival {
	r := &rival{host: place, votes: votes}
	r.node = h.start(2, 2, func(o *Options) {
		o.Members[2], o.Dial = address(place), h.Dialer(host(place))
		o.Votes = func() Votes {
			h.mu.Lock()
			defer h.mu.Unlock()
			return r.votes
		}
	})
	return r
}

func (h *rivalry) hadVote(r *rival) bool {
	return slices.ContainsFunc(h.voters, func(v paxos.Voter) bool { return v.Disk == r.votes.Disk })
}

func (h *rivalry) hasVote(r *rival) bool { return r.votes.Disk == h.voters.DiskOf(2) }

func (h *rivalry) step() {
	i := h.IntN(len(h.rivals))
	switch r, n := h.rivals[i], h.IntN(8); {
	case r == nil:
		fresh := Votes{Disk: paxos.DiskID(len(h.copies) + 1)}
		h.rivals[i] = h.startRival(paxos.NodeID(2+i), pick(h, fresh, pick(h, h.copies...), h.copies[len(h.copies)-1]))
		h.copies = append(h.copies, h.rivals[i].votes)
	case n == 0:
		h.restartObserver()
	case n == 1:
		r.frozen = !r.frozen
	case n < 4:
		require.NoError(h.t, r.Close())
		h.rivals[i] = nil
	case h.chosen != nil:
		// Only the disk with the vote advances. Of two others, either may have been heard last.
		// Nor does it advance while it may be displaced, since its report might or might not arrive.
		h.mu.Lock()
		switch {
		case n == 4 && !h.hadVote(r):
			h.voters = append(slices.Clip(h.voters), paxos.Voter{Address: 2, Disk: r.votes.Disk})
		case n == 5 && h.IntN(3) == 0:
			h.voters = append(slices.Clip(h.voters), paxos.Voter{Address: 2, From: 1})
		case h.hasVote(h.chosen):
			h.chosen.votes.Last++
		}
		h.mu.Unlock()
	}

	h.Heal()
	for _, r := range h.rivals {
		if r != nil && r.frozen {
			h.Block(host(1), host(r.host))
			h.Block(host(r.host), host(1))
		}
	}
}

// settleTime exceeds the timeout of an inbound connection.
const settleTime = 15 * time.Second

// settle lets time pass, in which each rival sends its address, as a member does in its greetings.
func (h *rivalry) settle() {
	for range settleTime / (500 * time.Millisecond) {
		time.Sleep(500 * time.Millisecond)
		for _, from := range h.greet() {
			h.observer.SetAddress(2, from)
		}
	}
}

// greet returns the addresses of the rivals that the observer hears.
func (h *rivalry) greet() (heard []string) {
	for _, r := range h.rivals {
		if r != nil {
			r.Send(1, []byte(r.Address()), false)
		}
	}
	synctest.Wait()
	for len(h.observer.received) > 0 {
		heard = append(heard, strings.TrimPrefix(<-h.observer.received, "N2 "))
	}
	return heard
}

// eligible returns the rivals of which the observer must have chosen one.
func (h *rivalry) eligible() (list []*rival) {
	for _, r := range h.rivals {
		switch {
		case r == nil || r.frozen:
		case h.hadVote(r) && !h.hasVote(r):
			h.Reach("superseded")
			require.True(h.t, r.Status()[0].SupersedesSelf)
		case isOlder(r.votes, h.report):
			h.Reach("old copy")
			require.Contains(h.t, r.log.String(), "is an old copy")
		default:
			require.False(h.t, r.Status()[0].SupersedesSelf)
			list = append(list, r)
		}
	}
	removed := h.voters[len(h.voters)-1].Disk == 0
	preferred := slices.DeleteFunc(slices.Clone(list), func(r *rival) bool { return h.hasVote(r) == removed })
	if 0 < len(preferred) && len(preferred) < len(list) {
		h.Reach(map[bool]string{false: "voter preferred", true: "removed process yields"}[removed])
		list = preferred
	}
	if len(list) > 1 && slices.Contains(list, h.chosen) {
		h.Reach("incumbent stays")
		return []*rival{h.chosen}
	}
	return list
}

func (h *rivalry) verify() {
	eligible, heard := h.eligible(), h.greet()
	require.Len(h.t, heard, min(len(eligible), 1), "%s", &h.observer.log)
	if len(eligible) == 0 {
		require.False(h.t, h.observer.Connected(2))
		h.chosen = nil
		return
	}

	i := slices.IndexFunc(eligible, func(r *rival) bool { return r.Address() == heard[0] })
	require.NotEqual(h.t, -1, i, "N1 hears %s\n%s", heard, &h.observer.log)
	if h.chosen == eligible[i] {
		require.GreaterOrEqual(h.t, time.Since(h.observer.Status()[0].Since), settleTime, "a rival has disturbed it")
	} else if h.chosen != nil && h.chosen.frozen {
		h.Reach("frozen process replaced")
	}
	h.chosen = eligible[i]
	requireDelivery(h.t, h.observer, h.chosen.node, "small", false)
	requireDelivery(h.t, h.observer, h.chosen.node, "bulk", true)
	if h.hasVote(h.chosen) {
		h.report = h.chosen.votes
		h.copies = append(h.copies, h.report)
	}
}

// TestRandomRoutes lets N1 reach N2 through a relay, which fails and recovers while both restart
// and N2 moves or advertises other addresses. N1 may dial an advertised address only if N2 did not
// have it when it last responded through the relay.
func TestRandomRoutes(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 10, Short: 2, Situations: []string{
		"moved: false, connected: false", "moved: true, connected: true", "moved: true, connected: false",
	}}.Run(t, func(t *testing.T, r *seeded.Run) {
		withNet(t, func(t *testing.T, n testNet) {
			const relay, home, elsewhere, unlisted = 9, 2, 3, 4
			file, fixed := filepath.Join(t.TempDir(), "peers"), r.IntN(3) == 0
			throughRelay := func(o *Options) {
				o.Members[2], o.VotesFile, o.FixedAddresses = address(relay), file, fixed
				o.Dial = func(ctx context.Context, network, to string) (net.Conn, error) {
					if to == address(relay) {
						return n.Dialer(host(relay))(ctx, network, address(home))
					}
					return n.Dialer(host(1))(ctx, network, to)
				}
			}
			n1, n2, cut := n.start(1, 2, throughRelay), n.start(2, 2), false
			listensAt, alias := address(home), address(home)
			settle()

			for range 80 {
				switch r.IntN(4) {
				case 0:
					require.NoError(t, n1.Close())
					n1 = n.start(1, 2, throughRelay)
				case 1, 2:
					require.NoError(t, n2.Close())
					listensAt = pick(r, address(home), address(home), address(elsewhere))
					o := n.options(2, 2)
					o.Members[2] = pick(r, listensAt, listensAt, address(relay), address(relay), address(elsewhere))
					n1.SetAddress(2, o.Members[2])
					time.Sleep(5 * time.Second) // for attempts at the previous address
					o.Listener = n.listen(listensAt)
					n2 = startNode(t, o)
				default:
					n.Heal()
					if cut = !cut; cut {
						n.Block(host(home), host(relay))
					}
				}
				n1.SetMembers(pick(r, paxos.AddressesOf(1, 2), paxos.AddressesOf(1, 2, 3)))
				require.Equal(t, !fixed, n1.SetAddress(2, n2.Address()))
				require.True(t, n1.SetAddress(3, address(unlisted)), "only the addresses in the options are fixed")
				time.Sleep(10 * time.Second)

				moved := listensAt != address(home)
				mayDial := !fixed && n2.Address() == listensAt && listensAt != alias
				require.Equal(t, mayDial || !moved && !cut, n1.Connected(2), "%s", &n1.log)
				if peer := n1.Status()[0]; peer.Connected && peer.At == address(relay) {
					alias = n2.Address()
				}
				r.Reach(fmt.Sprintf("moved: %t, connected: %t", moved, n1.Connected(2)))
			}
		})
	})
}
