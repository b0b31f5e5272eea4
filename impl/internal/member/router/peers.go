package router

import (
	"slices"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/outbox"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/member/peers"
	"multipaxos/impl/paxos"
)

// unsentTimeout is how long responses wait for a silent peer. Learners are rarely pinged.
const unsentTimeout = 3 * base.GreetingInterval

// peerCommands are the commands that peers have forwarded to this member.
//
// Their outputs, that is, their results, share the peer's link with the log, and nobody knows their
// size in advance. So while the link is full, the outputs wait here. The network would drop them,
// and the cache of responses would have evicted them by the time that the peer asked again. For a
// lasting surplus, see pause.go.
//
// Invariants:
//   - A command whose response is unsent stays in calls, so its peer does not repeat it.
//   - No command of that peer is proposed meanwhile. The unsent outputs are thus at most those of
//     the batches that were in flight.
type peerCommands struct {
	env     *base.Env
	outbox  *outbox.Outbox
	monitor *peers.Monitor

	of        [paxos.MaxAddress + 1]commandsOfPeer
	congested paxos.Addresses // the peers with unsent responses
	pause     pause
}

type commandsOfPeer struct {
	calls     call.Table // under the peer's request IDs
	unsent    []unsentResponse
	postponed []*call.Call // Queued commands that wait for the unsent responses
}

type unsentResponse struct {
	call   *call.Call
	answer batch.Answer
}

// respond sends the result of a command, as soon as its link has room. If this is the first result
// that has to wait, the caller must postpone the peer's queued commands.
func (p *peerCommands) respond(c *call.Call, a batch.Answer) (becameCongested bool) {
	wasCongested := p.congested.Has(c.From)
	if !wasCongested && p.outbox.HasRoomForOutputs(c.From) {
		p.sendResponse(c, a)
		return false
	}
	p.of[c.From].unsent = append(p.of[c.From].unsent, unsentResponse{c, a})
	p.congested = p.congested.With(c.From)
	return !wasCongested
}

func (p *peerCommands) sendResponse(c *call.Call, a batch.Answer) {
	p.of[c.From].calls.Remove(c)
	p.pause.outputBytes[c.From] += len(a.Output)
	p.outbox.SendResponse(c.From, peermsg.Response{ID: c.ID, Answer: a})
}

func (p *peerCommands) postpone(c *call.Call) {
	p.of[c.From].postponed = append(p.of[c.From].postponed, c)
}

// sendUnsent sends as many of a peer's unsent responses as its link has room for, or drops them if
// the peer is gone. Once none is left, it returns the postponed commands.
func (p *peerCommands) sendUnsent(peer paxos.NodeID) (postponed []*call.Call) {
	of := &p.of[peer]
	isGone := p.env.Since(p.monitor.Health(peer).AliveAt) > p.env.Scaled(unsentTimeout)
	for len(of.unsent) > 0 && (isGone || p.outbox.HasRoomForOutputs(peer)) {
		if next := of.unsent[0]; isGone {
			of.calls.Remove(next.call)
		} else {
			p.sendResponse(next.call, next.answer)
		}
		of.unsent[0], of.unsent = unsentResponse{}, of.unsent[1:]
	}

	if len(of.unsent) == 0 {
		p.congested &^= paxos.AddressesOf(peer)
		postponed, of.unsent, of.postponed = of.postponed, nil, nil
	}
	return postponed
}

// sweep forgets the postponed commands that have ended.
func (p *peerCommands) sweep() {
	for _, peer := range p.congested.List() {
		p.of[peer].postponed = slices.DeleteFunc(p.of[peer].postponed, isObsolete)
	}
}

// dropAll ends all commands. Their peers repeat them; see forwarding.go.
func (p *peerCommands) dropAll() {
	for peer := range p.of {
		of := &p.of[peer]
		of.postponed = nil
		for _, c := range of.calls.All() {
			of.calls.Remove(c)
		}
	}
}
