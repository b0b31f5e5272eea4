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
		Description: `The node must be running and caught up. A leader also transfers leadership by itself when it is
shut down, when a node of higher priority is eligible, or when it has been much slower than another
node for some time. This command overrides the priorities for 300 leader timeouts, by default a
minute.`,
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

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name:  "upgrade",
		Usage: "activate a new version of the state machine",
		Description: `First restart the nodes one by one with the new binary, which still behaves like the old one. This
command then switches all nodes, at the same slot, to the highest version that all of them support.
Version 2 of the bank pays each signed deposit at most once, as a new or restored bank always does.`,
		Flags: clientFlags(defaultTimeout),
		Action: quorumAction(func(ctx context.Context, c *cli.Command, _ *config, client *httpapi.Client) error {
			version, err := client.Upgrade(ctx)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(c.Root().Writer, "version %d of the state machine has begun\n", version)
			return err
		}),
	}
}

func removeCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "remove a node from the cluster, whether or not it is running",
		ArgsUsage: "NODE",
		Description: `When the command returns, the other nodes no longer need this one, so stop its process. With an
empty data directory, it would join again. To prevent that, put removed = true in place of its
addresses in the configuration, and restart the members. Never delete the section of an initial
member. A learner is not a member, so just stop it.`,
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
			_, err = fmt.Fprintf(c.Root().Writer, "%v has left the cluster: its process may end\n", a)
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
