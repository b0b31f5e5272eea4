package command

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/disk"
	"multipaxos/impl/httpapi"
	"multipaxos/impl/internal/member/datadir"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/transport"
	"multipaxos/internal/system/ospath"
)

func inspectCommand() *cli.Command {
	return &cli.Command{
		Name:      "inspect",
		Usage:     "print the contents of a node's data directory, and any corruption",
		ArgsUsage: "DIR",
		Description: `DIR is a data directory, like data/N1. The command only reads it, so the node may keep running.
The exit code is 1 if data is corrupt or missing, or if the node has marked DIR as an out-of-date
copy of its data directory.`,
		Action: action(runInspect),
	}
}

func runInspect(_ context.Context, c *cli.Command) error {
	found, err := disk.Inspect(disk.Dir(c.Args().First()))
	if err != nil {
		return err
	}
	out := c.Root().Writer
	if found.Identity.Address != 0 {
		printDisk(out, &found)
	}
	if err := checkOldCopy(&found, c.Args().First()); err != nil {
		found.Damage = append(found.Damage, err)
	}
	if number, ok := store.Referred(found.Durable.State.Machine); ok {
		if err := printStore(out, storedirs.In(c.Args().First()), number); err != nil {
			found.Damage = append(found.Damage, err)
		}
	}
	for _, err := range found.Damage {
		fmt.Fprintf(out, "damaged     %v\n", err)
	}
	if len(found.Damage) > 0 {
		return errBroken
	}
	fmt.Fprintln(out, "damaged     nothing")
	return nil
}

// printStore describes a store from outside, since only the application can open its database.
func printStore(out io.Writer, dirs storedirs.Dirs, number uint64) error {
	bytes, err := dirs.Size(number)
	if err != nil {
		return fmt.Errorf("the store cannot be read: %w", err)
	}
	if bytes == 0 {
		return fmt.Errorf("the store %s is empty", dirs.Path(number))
	}
	fmt.Fprintf(out, "store       %s, %s. Its contents are not checked, and may be later than the checkpoint\n",
		dirs.Path(number), size(int(bytes)))
	return nil
}

func printDisk(out io.Writer, r *disk.Report) {
	d := &r.Durable
	fmt.Fprintf(out, "disk        %s of %v, cluster %q\n", httpapi.Hex(r.Identity.Disk),
		r.Identity.Address, r.Identity.Cluster)
	fmt.Fprintf(out, "segment     %d: each start and each checkpoint begins a new one\n", r.Segment)
	if d.Slot == 0 {
		fmt.Fprintln(out, "checkpoint  none: the node was never part of the cluster")
	} else {
		snapshot := "unreadable"
		if _, hasStore := store.Referred(d.State.Machine); hasStore {
			snapshot = "in a store"
		} else if d.State.Machine != "" {
			snapshot = size(len(d.State.Machine))
		}
		fmt.Fprintf(out, "checkpoint  the state after slot %d, %s\n", d.Slot-1, snapshot)
		fmt.Fprintf(out, "members     %v in slot %d\n", d.State.Voters.Members(d.Slot).List(), d.Slot)
		for _, v := range d.State.Voters {
			switch {
			case v.Disk != 0:
				fmt.Fprintf(out, "            %v votes with disk %s from slot %d on\n", v.Address,
					httpapi.Hex(v.Disk), v.From)
			case v.From != 0:
				fmt.Fprintf(out, "            %v leaves in slot %d\n", v.Address, v.From)
			}
		}
	}
	fmt.Fprintf(out, "promised    ballot %v\n", d.BallotNum)
	if count := d.Accepted.Len(); count == 0 {
		fmt.Fprintln(out, "votes       none")
	} else {
		first, _ := d.Accepted.At(0)
		fmt.Fprintf(out, "votes       %d, in slots %d to %d. A vote alone decides nothing\n", count, first,
			d.Accepted.Last())
	}
	if d.Decided > d.Slot {
		fmt.Fprintf(out, "decided     slots %d to %d, after the checkpoint\n", d.Slot, d.Decided-1)
	}
}

// checkOldCopy returns an error if the data directory witness remembers later votes of a node than
// were found in the node's log.
func checkOldCopy(found *disk.Report, witness string) error {
	if len(found.Damage) > 0 {
		return nil // The end of the log is unknown.
	}
	votes := transport.Votes{Disk: found.Identity.Disk, Last: found.Latest()}
	return transport.CheckVotesFile(ospath.Join(witness, datadir.PeersFile), found.Identity.Address, votes)
}
