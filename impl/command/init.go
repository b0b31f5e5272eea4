package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

func initCommand() *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "create the cluster, once",
		Description: `First start every node with 'cluster serve --join'. The command waits for all configured nodes,
and fails if one of them already belongs to a cluster. It then creates the cluster, and waits up
to ten leader timeouts for the nodes to elect a leader and catch up.

Run the command by hand, and never from a startup script. Nodes whose volumes are not mounted look
like new nodes, so the script would create an empty cluster in place of yours.`,
		Flags: clientFlags(30*time.Second, &cli.StringSliceFlag{Name: "absent",
			Usage: "do not wait for this node, which has never run; a majority of the initial members must run"}),
		Action: clientAction(runInit),
	}
}

func runInit(ctx context.Context, c *cli.Command, config *config, client *httpapi.Client) error {
	if err := config.checkNew(); err != nil {
		return err
	}
	var absent []paxos.Address
	for _, name := range c.StringSlice("absent") {
		a, err := config.namedNode(name)
		if err != nil {
			return fmt.Errorf("--absent: %w", err)
		}
		absent = append(absent, a)
	}

	// The node that bootstraps may have an older file, which lacks some of these nodes.
	probe, cancel := context.WithTimeout(ctx, min(statusTimeout, c.Duration("timeout")/4))
	defer cancel()
	for _, r := range fetchReports(probe, config, client) {
		if r.Status != nil && r.Status.Joined {
			return fmt.Errorf("%w: %v already belongs to this cluster; a node that lost its data must join it",
				member.ErrClusterExists, r.Node)
		}
	}

	id, err := client.Bootstrap(ctx, absent...)
	refusal, refused := err.(*httpapi.Refusal)
	if refused && refusal.Code == http.StatusConflict && errors.Is(err, member.ErrUnknown) {
		return fmt.Errorf("%w (an earlier attempt of this command may have created it; see 'cluster status')", err)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.Root().Writer, "created cluster %q with ID %s\n", config.Cluster, id)
	awaitMembers(ctx, config, client, absent)
	return err
}

// awaitMembers gives a new cluster time to start. A bootstrap ends when one node has stored the
// cluster. The others then have yet to join and to elect a leader, so 'cluster status' would show a
// cluster without a quorum. The cluster exists in any case, so giving up is no error.
func awaitMembers(ctx context.Context, config *config, client *httpapi.Client, absent []paxos.Address) {
	timeout := cmp.Or(config.LeaderTimeout.value, member.DefaultLeaderTimeout)
	ctx, cancel := context.WithTimeout(ctx, 10*timeout)
	defer cancel()

	isExpected := func(m member.UncountedMember) bool { return !slices.Contains(absent, m.Node) }
	for ctx.Err() == nil {
		t := toleranceOf(fetchReports(ctx, config, client, absent...))
		if t == nil || !slices.ContainsFunc(t.Uncounted, isExpected) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(timeout / 4):
		}
	}
}

// checkNew returns an error unless the configuration suits a new cluster. Removed nodes would count
// among its members.
func (c *config) checkNew() error {
	if len(c.removed) > 0 {
		return fmt.Errorf("the configuration has removed nodes, so it is that of an existing cluster: "+
			"for a new one, delete the sections of %s", joinNodes(c.removed, " and "))
	}
	return nil
}
