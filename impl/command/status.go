package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/internal/server/tolerance"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

const statusTimeout = 2 * time.Second

func statusCommand() *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "print the role, progress and version of each node, and any problems",
		Description: `The exit code is 2 if no node responds, and otherwise 0, even without a quorum. To test for
a working cluster, request /healthz from a node.`,
		Flags: clientFlags(statusTimeout,
			&cli.BoolFlag{Name: "json", Usage: "print each node's full status as JSON"}),
		Action: clientAction(func(ctx context.Context, c *cli.Command, config *config, client *httpapi.Client) error {
			reports := fetchReports(ctx, config, client)
			write := printStatus
			if c.Bool("json") {
				write = printStatusJSON
			}
			if err := write(c.Root().Writer, reports); err != nil {
				return err
			}
			if !slices.ContainsFunc(reports, func(r report) bool { return r.Status != nil }) {
				return errors.New("no node has reported its status")
			}
			return nil
		}),
	}
}

func printStatusJSON(out io.Writer, reports []report) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	return encoder.Encode(reports)
}

// A report is the status of a node, or the reason why it is unavailable.
type report struct {
	Node   paxos.Address   `json:"node"`
	Status *httpapi.Status `json:"status,omitempty"`
	Error  string          `json:"error,omitempty"`

	learner bool // according to the configuration
	refused bool // Error is a server's response
}

// fetchReports asks all nodes, except the absent ones, for their status concurrently.
func fetchReports(ctx context.Context, c *config, client *httpapi.Client, absent ...paxos.Address) []report {
	reports := make([]report, len(c.Nodes))
	var wg sync.WaitGroup
	for i, a := range c.nodes() {
		wg.Go(func() {
			reports[i].Node, reports[i].learner = a, c.Nodes[a].Learner
			if slices.Contains(absent, a) {
				return
			}
			var received httpapi.Status
			if err := client.Send(ctx, client.Endpoints[i], http.MethodGet, "/status", "", nil, &received); err != nil {
				reports[i].Error = err.Error()
				_, reports[i].refused = err.(*httpapi.Refusal)
				return
			}
			if received.Self != a || received.Cluster != c.Cluster {
				reports[i].Error = fmt.Sprintf("%v of cluster %q responds at its address",
					received.Self, received.Cluster)
				return
			}
			reports[i].Status = &received
		})
	}
	wg.Wait()
	return reports
}

// mainClusterID returns the cluster ID that most nodes report. The slots and members of a node of
// another cluster say nothing about this one.
func mainClusterID(reports []report) (id string) {
	counts := map[string]int{}
	for _, r := range reports {
		if s := r.Status; s != nil && s.ClusterID != "" {
			if counts[s.ClusterID]++; counts[s.ClusterID] > counts[id] {
				id = s.ClusterID
			}
		}
	}
	return id
}

func (r report) isForeignTo(clusterID string) bool {
	return r.Status != nil && r.Status.ClusterID != "" && r.Status.ClusterID != clusterID
}

// ofMainCluster returns the reports without those from other clusters.
func ofMainCluster(reports []report) []report {
	id := mainClusterID(reports)
	return slices.DeleteFunc(slices.Clone(reports), func(r report) bool { return r.isForeignTo(id) })
}

// latest returns the status of the node that has applied the most slots.
func latest(reports []report) (s member.Status) {
	for _, r := range reports {
		if r.Status != nil && r.Status.Joined && r.Status.Slot > s.Slot {
			s = r.Status.Status
		}
	}
	return s
}

// printStatus prints a table and the membership. Only pending changes and problems follow the line
// "members:", on which the manual's procedures rely.
func printStatus(out io.Writer, reports []report) error {
	id, own := mainClusterID(reports), ofMainCluster(reports)
	members := latest(own).Members
	lines := append(overloadLines(own), priorityLines(own)...)
	if timeouts := leaderTimeouts(own); len(timeouts) > 1 {
		lines = append(lines, fmt.Sprint("leader timeouts differ: ", timeouts))
	}
	t := toleranceOf(own)
	if t != nil {
		lines = append(lines, fmt.Sprint("failures tolerated: ", t.Failures))
	}
	if id != "" {
		lines = append(lines, "cluster ID: "+id)
	}
	if learners := runningLearners(own); len(learners) > 0 {
		lines = append(lines, "learners: "+joinNodes(learners, " "))
	}
	lines = append(lines, membershipLines(own)...)
	if t != nil {
		for _, m := range t.Uncounted {
			lines = append(lines, fmt.Sprintf("%v does not count: %s", m.Node, m.Reason))
		}
	}

	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "node\tis\tballot\texecuted\tbehind\tcheckpoint\tlog\tpeers\tdisk\tversion")
	for _, r := range reports {
		outside := len(members) > 0 && !slices.Contains(members, r.Node)
		switch s := r.Status; {
		case s == nil && outside && !r.learner:
			fmt.Fprintf(table, "%v\tnot a member%s\n", r.Node, strings.Repeat("\t-", 8))
		case s == nil:
			fmt.Fprintf(table, "%v\tunreachable%s\n", r.Node, strings.Repeat("\t-", 8))
			if !outside { // Nobody depends on a learner.
				lines = append(lines, fmt.Sprintf("%v is unreachable: %s", r.Node, r.Error))
			}
		default:
			is := role(s)
			if r.isForeignTo(id) {
				is = "in cluster " + s.ClusterID
			}
			for _, peer := range s.Foreign {
				lines = append(lines, fmt.Sprintf("%v rejects %v: %s", r.Node, peer.Node, peer.Reason))
			}
			fmt.Fprintf(table, "%v\t%s\t%v\t%d\t%d\t%d\t%s\t%s\t%s\t%s\n", r.Node, is, s.Ballot, max(s.Slot, 1)-1,
				s.Known-s.Slot, max(s.Checkpoint, 1)-1, size(s.LogBytes), connectedPeers(s), s.DiskHex,
				cmp.Or(s.BinaryVersion, "unknown"))
			if s.VoteObstacle != "" {
				lines = append(lines, fmt.Sprintf("%v requests no vote: %s", r.Node, s.VoteObstacle))
			}
			if !s.Removed && s.Error == "" && s.Unready != "" {
				lines = append(lines, fmt.Sprintf("%v is not ready: %s", r.Node, s.Unready))
			}
		}
	}

	err := table.Flush()
	for i := 0; i < len(lines) && err == nil; i++ {
		_, err = fmt.Fprintln(out, lines[i])
	}
	return err
}

// toleranceOf combines the views of the nodes that have responded. It may return nil.
func toleranceOf(reports []report) *member.Tolerance {
	var statuses []member.Status
	for _, r := range reports {
		if r.Status != nil {
			statuses = append(statuses, r.Status.Status)
		}
	}
	return tolerance.Of(statuses)
}

// overloadLines names the nodes that serve calls, but get more than the cluster can take.
func overloadLines(reports []report) (lines []string) {
	for _, r := range reports {
		if s := r.Status; s != nil && s.Unready == "" && s.Queued > s.Stalled+s.LeaderTimeout {
			lines = append(lines, fmt.Sprintf("%v is overloaded: it serves calls, but they wait for up to %v",
				r.Node, s.Queued.Round(time.Millisecond)))
		}
	}
	return lines
}

// priorityLines lists the priorities of the running nodes, and the transfer that they are going to
// cause. A cluster without priorities has no such lines.
func priorityLines(reports []report) (lines []string) {
	var priorities []string
	for _, r := range reports {
		s := r.Status
		if s != nil && s.Priority != 0 {
			priorities = append(priorities, fmt.Sprintf("%v=%d", r.Node, s.Priority))
		}
		if s != nil && s.Leads && s.Successor != 0 {
			wait := (s.SuccessorIn + time.Second - 1).Truncate(time.Second)
			lines = append(lines, fmt.Sprintf("next leader: %v in %v", s.Successor, wait))
		}
	}
	if len(priorities) > 0 {
		lines = slices.Insert(lines, 0, "priorities: "+strings.Join(priorities, " "))
	}
	return lines
}

// leaderTimeouts returns the distinct values among the nodes.
func leaderTimeouts(reports []report) (timeouts []time.Duration) {
	for _, r := range reports {
		if r.Status != nil && !slices.Contains(timeouts, r.Status.LeaderTimeout) {
			timeouts = append(timeouts, r.Status.LeaderTimeout)
		}
	}
	return timeouts
}

// runningLearners returns the running learners, including those that the configuration lacks.
func runningLearners(reports []report) []paxos.Address {
	learners := slices.Clone(latest(reports).Learners)
	for _, r := range reports {
		if r.Status != nil && r.Status.Learner {
			learners = append(learners, r.Node)
		}
	}
	slices.Sort(learners)
	return slices.Compact(learners)
}

// membershipLines describes the membership and its pending changes, as the latest node knows them.
func membershipLines(reports []report) []string {
	s := latest(reports)
	if len(s.Members) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("members: %s. %d of them must run", joinNodes(s.Members, " "), len(s.Members)/2+1)}
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	var lastChange paxos.Slot
	for _, v := range s.Voters {
		switch lastChange = max(lastChange, v.From); {
		case v.Disk == 0 && v.From == 0:
			add("%v has never joined: it counts as a member, and has no vote", v.Address)
		case v.From <= s.Slot:
		case v.Disk == 0:
			add("%v leaves in slot %d", v.Address, v.From)
		case slices.Contains(s.Members, v.Address):
			add("%v votes with disk %s from slot %d on", v.Address, httpapi.Hex(v.Disk), v.From)
		default:
			add("%v becomes a member in slot %d", v.Address, v.From)
		}
	}
	var compared member.Status
	var unsaved []paxos.Address
	for _, r := range reports {
		if r.Status == nil {
			continue
		}
		if r.Status.Unreadable != "" {
			add("UNREADABLE STATE at %v: %q", r.Node, r.Status.Unreadable)
		}
		if r.Status.Compared > compared.Compared {
			compared = r.Status.Status
		}
		if r.Status.Joined && !r.Status.Removed && !r.Status.Learner && r.Status.Checkpoint < lastChange {
			unsaved = append(unsaved, r.Node)
		}
	}
	if len(compared.Differ) > 0 {
		others := "from that of the others"
		if len(compared.Differ) > 1 {
			others = "from each other, or from that of the others"
		}
		add("DIFFERENT STATES: after slot %d, the state of %s differs %s", compared.Compared,
			joinNodes(compared.Differ, " and "), others)
	}
	if len(unsaved) > 0 {
		add("the last membership change is not yet in a checkpoint of %s: do not replace another data directory",
			joinNodes(unsaved, " "))
	}
	return lines
}

func joinNodes(nodes []paxos.Address, separator string) string {
	names := make([]string, len(nodes))
	for i, a := range nodes {
		names[i] = a.String()
	}
	return strings.Join(names, separator)
}

func role(s *httpapi.Status) string {
	switch {
	case s.Error != "":
		return "ended: " + s.Error
	case s.Removed:
		return "removed"
	case s.Superseded:
		return "superseded"
	case s.Quarantined:
		return "quarantined"
	case !s.Joined:
		return "joining"
	case s.Recovering:
		return "recovering"
	case s.Leads:
		return "leader"
	case s.Leader == 0 && (s.Votes || s.Learner):
		return "knows no leader"
	case s.Learner:
		return fmt.Sprintf("follows %v, learner", s.Leader)
	case !s.Votes:
		return fmt.Sprintf("follows %v, no vote yet", s.Leader)
	}
	return fmt.Sprintf("follows %v", s.Leader)
}

// size formats a number of bytes.
func size(bytes int) string {
	if bytes < 10_000_000 {
		return fmt.Sprintf("%d kB", (bytes+999)/1000)
	}
	return fmt.Sprintf("%d MB", bytes/1_000_000)
}

func connectedPeers(s *httpapi.Status) string {
	var connected []paxos.Address
	for _, p := range s.Peers {
		if p.Connected {
			connected = append(connected, p.Address)
		}
	}
	return cmp.Or(joinNodes(connected, " "), "none")
}
