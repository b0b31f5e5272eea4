package command

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/paxos"
	"multipaxos/internal/cli/clinote"
)

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name:  "upgrade",
		Usage: "activate a new version of the state machine",
		Description: `First restart the nodes one by one with the new binary, learners too. They keep running the old
version of the state machine. This command then switches all nodes, at the same slot of the log, to
the highest version that all voters support.

Only the voters are asked, so that a slow learner cannot block the upgrade. A learner with an older
binary stops at that slot, and loses nothing: start it with the new binary. The command names each
connected learner that does not report the new version within two seconds.

For example, version 2 of the bank refuses to pay a signed deposit twice. A bank that was created
or restored with this binary already does that.`,
		Flags:  clientFlags(defaultTimeout),
		Action: quorumAction(runUpgrade),
	}
}

func runUpgrade(ctx context.Context, c *cli.Command, config *config, client *httpapi.Client) error {
	// Afterwards, a learner that has stopped would no longer be listed. A hung node must not use up
	// the time of the upgrade itself.
	statusCtx, cancel := context.WithTimeout(ctx, min(statusTimeout, c.Duration("timeout")/3))
	defer cancel()
	learners := runningLearners(ofMainCluster(fetchReports(statusCtx, config, client)))

	version, err := client.Upgrade(ctx)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.Root().Writer, "version %d of the state machine has begun\n", version)
	for _, a := range awaitVersion(ctx, config, client, learners, version) {
		clinote.Printf(c, "the learner %v has not reported version %d: if it has an older binary, it stops, "+
			"and you must start it with the new one", a, version)
	}
	return err
}

// awaitVersion returns those of the nodes that do not report the version within statusTimeout. It
// has to watch them, because a status does not say which versions a binary supports.
func awaitVersion(ctx context.Context, config *config, client *httpapi.Client, nodes []paxos.Address,
	version uint64) (lacking []paxos.Address) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	pending := paxos.AddressesOf(nodes...)
	for pending != 0 && ctx.Err() == nil {
		others := slices.DeleteFunc(config.nodes(), pending.Has)
		for _, r := range fetchReports(ctx, config, client, others...) {
			if s := r.Status; s != nil && s.Error == "" && s.Version >= version {
				pending &^= paxos.AddressesOf(r.Node)
			}
		}
		if pending != 0 {
			time.Sleep(statusTimeout / 40)
		}
	}
	return pending.List()
}
