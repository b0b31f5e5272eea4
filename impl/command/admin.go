package command

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/paxos"
)

func leadCommand() *cli.Command {
	return &cli.Command{
		Name:      "lead",
		Usage:     "transfer leadership to a node",
		ArgsUsage: "NODE",
		Description: `The node must be running and caught up.

A leader also transfers leadership by itself: when it shuts down, when it has been much slower
than another node for some time, or when a node with a higher priority in the configuration is
able to lead. After this command, priorities are ignored for 300 leader timeouts (by default a
minute), so the node that you chose keeps leading even if its priority is low.`,
		Flags: clientFlags(defaultTimeout),
		Action: quorumAction(func(ctx context.Context, c *cli.Command, _ *config, client *httpapi.Client) error {
			a, err := nodeArgument(c)
			if err != nil {
				return err
			}
			if err := client.TransferLeadership(ctx, a); err != nil {
				return err
			}
			_, err = fmt.Fprintf(c.Root().Writer, "%v leads\n", a)
			return err
		}),
	}
}

func promoteCommand() *cli.Command {
	return &cli.Command{
		Name:        "promote",
		Usage:       "make a learner a voting member",
		ArgsUsage:   "NODE",
		Description: "The learner must be running. It catches up first, and keeps its vote until it is removed.",
		Flags:       clientFlags(30 * time.Second),
		Action: quorumAction(func(ctx context.Context, c *cli.Command, config *config, client *httpapi.Client) error {
			a, err := config.namedNode(c.Args().First())
			if err != nil {
				return err
			}
			i := slices.Index(config.nodes(), a)
			client.Endpoints = client.Endpoints[i : i+1]
			if err := client.Promote(ctx, a); err != nil {
				return err
			}
			_, err = fmt.Fprintf(c.Root().Writer, "%v votes\n", a)
			return err
		}),
	}
}

func removeCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "remove a node from the cluster, whether or not it is running",
		ArgsUsage: "NODE",
		Description: `When the command returns, the cluster no longer needs the node, so stop its process. A learner is
not a member, so just stop it without this command.

A removed node would join again if it were started with an empty data directory. To prevent that,
replace its addresses in the configuration by removed = true, and restart the members. If the node
was one of the cluster's initial members, never delete its section from the configuration.`,
		Flags: clientFlags(30*time.Second, &cli.BoolFlag{Name: "force",
			Usage: "skip this command's check that a quorum remains; the server still makes its own"}),
		Action: quorumAction(func(ctx context.Context, c *cli.Command, config *config, client *httpapi.Client) error {
			a, err := nodeArgument(c)
			if err != nil {
				return err
			}
			if !c.Bool("force") {
				// A hung node must not use up the time of the removal itself.
				ctx, cancel := context.WithTimeout(ctx, c.Duration("timeout")/3)
				defer cancel()
				if err := checkQuorumWithout(fetchReports(ctx, config, client), a); err != nil {
					return err
				}
			}
			if err := client.Remove(ctx, a); err != nil {
				return err
			}
			// A removed node keeps asking for the next slot, which the leader then fills with a no-op.
			_, err = fmt.Fprintf(c.Root().Writer, "%v has left the cluster: stop it now, or the log keeps growing\n", a)
			return err
		}),
	}
}

// checkQuorumWithout returns an error if too few of the other members are running and voting. The
// server checks this too, but this check knows the status of every node.
func checkQuorumWithout(reports []report, removed paxos.Address) error {
	reports = ofMainCluster(reports)
	others := slices.DeleteFunc(slices.Clone(latest(reports).Members), func(a paxos.Address) bool { return a == removed })
	var voting []paxos.Address
	for _, r := range reports {
		s := r.Status
		if s != nil && s.Votes && s.Error == "" && !httpapi.EventLoopBlocked(s.Status) && slices.Contains(others, r.Node) {
			voting = append(voting, r.Node)
		}
	}
	if len(others) > 0 && 2*len(voting) <= len(others) {
		return fmt.Errorf("the cluster would lose its quorum: of the remaining members %v, only %v are running and "+
			"voting; see 'cluster status'", others, voting)
	}
	return nil
}

func nodeArgument(c *cli.Command) (a paxos.Address, err error) {
	if err := a.UnmarshalText([]byte(c.Args().First())); err != nil || a == 0 {
		return 0, fmt.Errorf("invalid node %q: use N1 to N%d", c.Args().First(), paxos.MaxAddress)
	}
	return a, nil
}
