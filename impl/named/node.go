package named

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"

	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A Node is a member that has its ID from the table of names. Its methods are safe for concurrent
// use, and those that it adds to the member wait for a majority.
type Node struct {
	*member.Member
	identity identity
	address  string
	barred   []paxos.NodeID // Options.Removed
	reported chan struct{}  // closed once the table knows that this directory has voted
	removing sync.Mutex     // All removals at this node share one ticket.
}

func (n *Node) reportVote() {
	c := nameCommand{Op: "joined", Name: n.identity.Name, Ticket: n.identity.Ticket}
	if n.identity.Creator {
		c.Op = "create"
	}
	for s := range n.Watch(context.Background()) {
		if !s.Votes {
			continue
		}
		if _, err := n.Invoke(layer.Own(context.Background()), layer.NamesPrefix+layer.JSON(c)); err == nil {
			close(n.reported)
			return
		}
	}
}

// AwaitVote waits until the node has its vote, and the table has recorded that. A learner gets
// one only when it is promoted.
func (n *Node) AwaitVote(ctx context.Context) error {
	select {
	case <-n.reported:
		return nil
	case <-n.Done():
		return n.Err()
	case <-ctx.Done():
		return fmt.Errorf("%q has no vote, or reaches no majority: %w", n.identity.Name, ctx.Err())
	}
}

// callTable passes an input to the table by Invoke or Read.
func (n *Node) callTable(ctx context.Context, call func(context.Context, string) (string, error),
	input string, result any) error {
	if n.identity.Creator { // The table begins with its report.
		if err := n.AwaitVote(ctx); err != nil {
			return err
		}
	}
	output, err := call(layer.Own(ctx), layer.NamesPrefix+input)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(output), result)
}

// ServeJoin handles the POST request with which [Start] asks for an ID. Any member can serve it.
// It authenticates nobody, so protect it like other administrative routes.
//
// It responds with status 409 to a node that could never join: the node has another Options.Cluster,
// has the name of this member while there is no other, or would get an ID in Options.Removed.
// In the last two cases, give the node another name. A name that is refused for its ID keeps
// that ID.
func (n *Node) ServeJoin(w http.ResponseWriter, r *http.Request) {
	var id joinRequest
	if json.NewDecoder(io.LimitReader(r.Body, maxRequestBytes)).Decode(&id) != nil || id.Name == "" || id.Ticket == "" {
		http.Error(w, "the body must be JSON with a Name and a Ticket", http.StatusBadRequest)
		return
	}
	if id.Cluster == "" {
		http.Error(w, "the request names no cluster: build the node with the current package named",
			http.StatusConflict)
		return
	}
	s := n.Status()
	if id.Cluster != s.Cluster { // This check comes before the others, for requireNoCluster.
		http.Error(w, wrongCluster(s.Cluster, id.Cluster), http.StatusConflict)
		return
	}
	if strings.HasSuffix(n.address, ":0") { // The new node would dial that port forever.
		http.Error(w, "this member's peer address has port 0: give it a fixed port", http.StatusConflict)
		return
	}
	if id.Name == n.identity.Name && len(s.Members) == 1 && (s.Votes || n.identity.Creator) {
		// The node would be a replacement, which only other members can admit. While this node is
		// joining, its status lists only the initial member, however large the cluster is.
		http.Error(w, "the only member has that name: use another name", http.StatusConflict)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), joinTimeout)
	defer cancel()
	var result nameResult
	c := nameCommand{Op: "joining", Name: id.Name, Ticket: id.Ticket}
	if err := n.callTable(ctx, n.Invoke, layer.JSON(c), &result); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if result.ID == 0 {
		http.Error(w, "all node IDs are taken: remove a name", http.StatusConflict)
		return
	} else if slices.Contains(n.barred, result.ID) { // The name keeps the ID, so no other name gets it.
		http.Error(w, fmt.Sprintf("the ID %v is in Options.Removed: use another name", result.ID), http.StatusConflict)
		return
	}
	s = n.Status()
	g := grant{result.ID, map[string]paxos.NodeID{n.address: s.Self}}
	for _, p := range s.Peers {
		if p.Connected && slices.Contains(s.Members, p.Address) {
			g.Contacts[p.At] = p.Address
		}
	}
	fmt.Fprintln(w, layer.JSON(g))
}

// Names returns the name of each ID that is taken, whether or not it is a member.
func (n *Node) Names(ctx context.Context) (map[paxos.NodeID]string, error) {
	var t nameTable
	err := n.callTable(ctx, n.Read, "", &t)
	return t.byID(), err
}

// RemoveName removes the member of that name, as [member.Member.Remove] does, and reports whether
// the name now has no ID, which is also so for an unknown name. Remove alone leaves the name its ID.
// Remove one node at a time. After an error, call it again at the same node.
//
// The ID stays reserved while someone may still act on it. To free it in each case:
//
//   - The node removed itself, or only Remove was called. Call RemoveName at another node.
//   - The node has not finished joining, and the removal does not prevent it from joining later.
//     Call RemoveName again after it has joined.
//   - The node is a learner. Or, while it was joining, it lost its data directory or was given
//     another name. Call [Node.ForceRemoveName].
//   - An earlier removal failed, and was not repeated at the same node. Call
//     [Node.ForceRemoveName].
func (n *Node) RemoveName(ctx context.Context, name string) (freed bool, err error) {
	return n.removeName(ctx, name, false)
}

// ForceRemoveName is like RemoveName, but ignores unfinished joins and removals. The caller vouches
// that the name's processes and data directories are gone, and that no other removal of it is
// running. Otherwise the next owner of the ID could lose its vote.
func (n *Node) ForceRemoveName(ctx context.Context, name string) (freed bool, err error) {
	return n.removeName(ctx, name, true)
}

func (n *Node) removeName(ctx context.Context, name string, force bool) (freed bool, err error) {
	if name == n.identity.Name { // A removed member cannot write to the table.
		return false, n.Remove(ctx, n.identity.ID)
	}
	if !n.removing.TryLock() {
		return false, errors.New("another removal is in progress")
	}
	defer n.removing.Unlock()

	var result nameResult
	c := nameCommand{Op: "removing", Name: name, Ticket: n.identity.Ticket, Force: force}
	if err := n.callTable(ctx, n.Invoke, layer.JSON(c), &result); err != nil || result.ID == 0 {
		return err == nil, err
	}
	if err := n.Remove(ctx, result.ID); err != nil && !errors.Is(err, member.ErrNoMember) {
		return false, err
	}
	c.Op, c.Serial = "removed", result.Serial
	err = n.callTable(ctx, n.Invoke, layer.JSON(c), &result)
	return err == nil && result.ID == 0, err
}
