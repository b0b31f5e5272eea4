package command

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// reportsOf returns reports for N1, N2 and so on. A zero status stands for a node that is down.
func reportsOf(statuses ...member.Status) (reports []report) {
	for i, s := range statuses {
		r := report{Node: paxos.Address(i + 1), Error: "refused"}
		if s.Joined {
			status := httpapi.StatusOf(s)
			r.Status = &status
		}
		reports = append(reports, r)
	}
	return reports
}

var threeMembers = []paxos.Address{1, 2, 3}

func TestStatusListsPendingMembershipChanges(t *testing.T) {
	voters := paxos.Voters{{Address: 1}, {Address: 2, Disk: 5}, {Address: 2, Disk: 6, From: 70}, {Address: 3, Disk: 7},
		{Address: 3, From: 80}, {Address: 4, Disk: 8, From: 90}}
	assert.Equal(t, []string{
		"members: N1 N2 N3. 2 of them must run",
		"N1 has never joined: it counts as a member, and has no vote",
		"N2 votes with disk 6 from slot 70 on",
		"N3 leaves in slot 80",
		"N4 becomes a member in slot 90",
		"the last membership change is not yet in a checkpoint of N1 N3: do not replace another data directory",
	}, membershipLines(reportsOf(
		member.Status{Joined: true, Slot: 30, Members: threeMembers, Voters: voters},
		member.Status{},
		member.Status{Joined: true, Slot: 20, Members: threeMembers[:2]})))
}

func TestClusterIsNotSettledWhileANodeWaitsForVotes(t *testing.T) {
	waiting := member.Status{Self: 1, Joined: true, Votes: true, Recovering: true, Slot: 30, Known: 30, Leader: 2,
		Members: threeMembers}
	var out strings.Builder
	require.NoError(t, printStatus(&out, reportsOf(waiting)))
	assert.Contains(t, normalizeSpace(out.String()), "N1 recovering")
	_, problems, _ := strings.Cut(out.String(), "members:")
	assert.Contains(t, problems, "N1 is not ready: the node has restarted, and waits for the votes of its peers")

	waiting.Awaited = threeMembers[2:]
	require.NoError(t, printStatus(&out, reportsOf(waiting)))
	assert.Contains(t, out.String(), "N1 is not ready: the node has restarted, and waits for the votes of [N3]")
}

func TestStatusTable(t *testing.T) {
	leader := member.Status{Self: 1, Joined: true, Votes: true, Leads: true, Slot: 30, Known: 30, Leader: 1, Disk: 0xab,
		Ballot: paxos.Ballot{N: 2, Leader: 1}, Members: threeMembers, LeaderTimeout: time.Second}
	hung := leader
	hung.Self, hung.Leads, hung.Slot, hung.Turn = 2, false, 25, time.Minute
	reports := reportsOf(leader, hung, member.Status{}, member.Status{})
	reports[0].Status.BinaryVersion = "v1.2.3"
	var out strings.Builder
	require.NoError(t, printStatus(&out, reports))
	ballot := leader.Ballot.String()
	var lines []string
	for line := range strings.Lines(out.String()) {
		lines = append(lines, normalizeSpace(line))
	}
	assert.Equal(t, []string{
		"node is ballot executed behind checkpoint log peers disk version",
		"N1 leader " + ballot + " 29 0 0 0 kB none ab v1.2.3",
		"N2 follows N1 " + ballot + " 24 5 0 0 kB none ab unknown",
		"N3 unreachable - - - - - - - -",
		"N4 not a member - - - - - - - -",
		"members: N1 N2 N3. 2 of them must run",
		"N2 is not ready: the event loop has been blocked for 1m0s; the disk may be hung",
		"N3 is unreachable: refused",
	}, lines)
}

func TestStatusReportsLatestDivergence(t *testing.T) {
	restarted := member.Status{Joined: true, Slot: 90, Members: threeMembers}
	earlier := member.Status{Joined: true, Slot: 80, Members: threeMembers, Compared: 50, Differ: threeMembers}
	last := member.Status{Joined: true, Slot: 80, Members: threeMembers, Compared: 70, Differ: []paxos.Address{2}}
	assert.Contains(t, membershipLines(reportsOf(restarted, earlier, last)),
		"DIFFERENT STATES: after slot 70, the state of N2 differs from that of the others")
	last.Differ = nil
	assert.Len(t, membershipLines(reportsOf(earlier, last)), 1)
}

func TestQuorumCheckBeforeRemoval(t *testing.T) {
	voter := member.Status{Joined: true, Slot: 5, Votes: true, Members: threeMembers}
	learner, hung := voter, voter
	learner.Votes, hung.Turn = false, time.Minute
	assert.NoError(t, checkQuorumWithout(reportsOf(voter, voter, voter), 2))
	for _, third := range []member.Status{learner, hung, {}} {
		assert.NoError(t, checkQuorumWithout(reportsOf(voter, voter, third), 3))
		assert.ErrorContains(t, checkQuorumWithout(reportsOf(voter, voter, third), 2),
			"of the remaining members [N1 N3], only [N1] are running and voting")
	}
	assert.NoError(t, checkQuorumWithout(reportsOf(member.Status{}), 2), "the membership is unknown")
}

func TestStatusWithLearnersAndAForeignNode(t *testing.T) {
	own := member.Status{Self: 1, ClusterID: "aa", Joined: true, Votes: true, Slot: 30, Known: 30, Leader: 2,
		Members: threeMembers, Learners: []paxos.Address{6}, Foreign: []member.ForeignPeer{{Node: 1, Reason: "why"}}}
	foreign, learner := own, own
	foreign.ClusterID, foreign.Slot, foreign.Members, foreign.Foreign = "bb", 900, threeMembers[:1], nil
	learner.Votes, learner.Learner, learner.Foreign = false, true, nil
	reports := reportsOf(foreign, own, member.Status{}, learner, member.Status{})
	reports[4].learner = true
	var out strings.Builder
	require.NoError(t, printStatus(&out, reports))
	for _, want := range []string{`N1 +in cluster bb `, `N4 +follows N2, learner `, `N5 +unreachable `,
		`cluster ID: aa\nlearners: N4 N6\nmembers: N1 N2 N3\.`, `N2 rejects N1: why$`} {
		assert.Regexp(t, "(?m)^"+want, out.String())
	}
	assert.NotContains(t, out.String(), "N5 is unreachable", "a stopped learner is no problem")
}

func TestStatusShowsTheTolerance(t *testing.T) {
	follower := member.Status{Self: 1, Joined: true, Votes: true, Slot: 31, Known: 31, Leader: 2, Members: threeMembers,
		LeaderTimeout: time.Second, Tolerance: &member.Tolerance{Failures: 1}}
	leader, superseded := follower, follower
	leader.Self, leader.Leads, leader.Slot = 2, true, 30
	leader.Tolerance = &member.Tolerance{Uncounted: []member.UncountedMember{{Node: 3, Reason: "why"}}}
	superseded.Self, superseded.Superseded, superseded.LeaderTimeout = 3, true, 2*time.Second
	var out strings.Builder
	require.NoError(t, printStatus(&out, reportsOf(follower, leader, superseded)))
	assert.Regexp(t, `N3 +superseded .*\nleader timeouts differ: \[1s 2s\]\nfailures tolerated: 0\nmembers: .*\n`+
		`N3 does not count: why\nN3 is not ready: .*later data directory`, out.String())
}

// The leader reaches both followers, but N3 has a wrong address for N2.
func TestStatusNamesALinkBetweenFollowers(t *testing.T) {
	t.Parallel()
	path := configure(t, 3, "fixed_addresses = true\n"+twoAccounts)
	c, err := readConfig(path)
	require.NoError(t, err)
	stale, wrong := filepath.Join(filepath.Dir(path), "stale.toml"), "127.0.0.1:"+freePorts(t, 1)[0]
	writeFile(t, stale, strings.Replace(readFile(t, path), c.Nodes[2].Address, wrong, 1))
	startNode(t, path, "N1", true)
	startNode(t, path, "N2", false)
	stop := startNode(t, stale, "N3", false)
	awaitStatus(t, path, `^failures tolerated: 0\n.*\nmembers: .*\n`+
		`N[23] does not count: its link with N[23] does not work: N3 cannot connect to N2 at `+wrong+`: .*\n\z`)

	stop()
	startNode(t, path, "N3", false)
	awaitStatus(t, path, `^failures tolerated: 1\n.*\nmembers: .*\n\z`)
}

func TestStatusTellsOverloadFromFailure(t *testing.T) {
	idle := member.Status{Joined: true, Leader: 1, LeaderTimeout: time.Second}
	overloaded, stalled := idle, idle
	overloaded.Queued = 8 * time.Second
	stalled.Queued, stalled.Stalled = 4*time.Second, 4*time.Second
	assert.Equal(t, []string{"N2 is overloaded: it serves calls, but they wait for up to 8s"},
		overloadLines(reportsOf(idle, overloaded, stalled)))
}
