package driver

import (
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/internal/fullsim/env"
	"multipaxos/impl/internal/fullsim/plan"
	"multipaxos/impl/member"
)

// This file has the procedures for disaster recovery: backup, restore and salvage.

func (a actor) backUp(n *env.Node, timeout time.Duration) {
	method := pick(a.world, "Snapshot", "Stream", "Backup", "StreamBackup", "StreamLocalBackup")
	if a.takeBackup(n, method, timeout) != nil {
		a.world.Stats.Did[plan.Backup]++
	}
}

// takeBackup calls a method that returns the state. It returns nil if that fails.
func (a actor) takeBackup(n *env.Node, method string, timeout time.Duration) *env.Backup {
	var text strings.Builder
	taken := a.check.Backups.Taking(n, method)
	err := n.Call(method, timeout, func(c *env.Call) (err error) {
		var write func(io.Writer) error
		var size int64
		switch method {
		case "Snapshot":
			snapshot, err := c.Member.Snapshot(c.Context)
			text.WriteString(snapshot)
			return err
		case "Backup":
			return c.Member.Backup(c.Context, &text)
		case "Stream":
			write, err = c.Member.Stream(c.Context)
		case "StreamLocalBackup":
			write, size, err = c.Member.StreamLocalBackup(c.Context)
		default:
			write, size, err = c.Member.StreamBackup(c.Context)
		}
		if err != nil {
			return err
		}

		a.world.Wait(a.world.UpTo(a.world.StateTime)) // the member goes on meanwhile
		if a.world.OneIn(4) {                         // write may be called again, also after an error
			room := limitedWriter(a.world.Random.IntN(a.world.State + 5))
			if err := write(&room); room < 0 {
				a.check.Backups.WriterFailed(c, err)
			}
		}
		err = write(&slowWriter{a, c, &text})
		if err == nil && method != "Stream" {
			a.check.Backups.Streamed(c, size, text.Len())
		}
		return err
	})
	if err != nil {
		return nil
	}
	return taken(text.String())
}

// A slowWriter takes time for its first bytes. Meanwhile its call may expire, or the member stop.
type slowWriter struct {
	actor
	call *env.Call
	text *strings.Builder
}

func (w *slowWriter) Write(b []byte) (int, error) {
	if w.text.Len() < 200 {
		if w.world.OneIn(8) {
			w.call.Expire()
		}
		w.world.Wait(time.Millisecond + w.world.UpTo(w.world.StateTime/2))
	}
	return w.text.Write(b)
}

// A limitedWriter discards so many bytes, and then fails.
type limitedWriter int

func (room *limitedWriter) Write(b []byte) (int, error) {
	*room -= limitedWriter(len(b))
	if *room < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

// restore takes a backup, and within d replaces the cluster by one that is restored from it.
func (o *operator) restore(n *env.Node, d time.Duration) {
	// Earlier releases made bare snapshots. Those of versions 2 and 3 look alike.
	mayBeBare := o.world.Versions <= 2 && o.world.Workload == nil
	for ; ; n = o.world.NodeAfter(n) {
		method := "Backup"
		if mayBeBare && o.world.OneIn(2) {
			method = "Snapshot"
		}
		if b := o.takeBackup(n, method, o.timeout()); b != nil {
			o.world.Hold(o.world.UpTo(d))
			o.world.Stats.Did[plan.Restore]++
			o.restoreCluster(b)
			return
		}
		o.world.Wait(o.world.Patience / 8)
	}
}

// rebuild replaces the cluster by one that is restored from a salvaged state.
func (o *operator) rebuild() {
	if b := o.salvageCopies(); b != nil {
		o.world.Stats.Did[plan.Rebuild]++
		o.restoreCluster(b)
	}
}

// restoreCluster destroys the cluster, and bootstraps a new one from a backup. The clients live on.
func (o *operator) restoreCluster(b *env.Backup) {
	for _, n := range o.world.Nodes {
		n.ReplaceDisk(env.Join)
		n.Binary = o.world.NewestBinary
		n.Oldest = 0
		n.Held++
	}
	o.check.History.Rewind(b)
	o.world.NewCluster()
	o.check.Backups.Restoring(b)
	o.oldCopies = nil

	first := o.world.Nodes[0]
	first.Held--
	o.tryWrongRestores(first, b)
	first.ReplaceDisk(env.Bootstrap)
	if len(o.world.Nodes) > 1 && o.world.OneIn(4) {
		o.interruptRestore(first, b)
	}

	first.Backup = b
	first.Refused = false
	first.Start()
	for _, n := range o.world.Nodes[1:] {
		n.Release()
	}
}

func (o *operator) tryWrongRestore(n *env.Node, b *env.Backup, mistake string) {
	n.Mode = env.Bootstrap
	n.Backup = b
	o.tryStart(n)
	o.check.Backups.WrongRestore(n, mistake)
}

func (o *operator) tryWrongRestores(n *env.Node, b *env.Backup) {
	if b.Sealed && o.world.OneIn(2) {
		for _, text := range o.damageBackup(b.Text) {
			n.ReplaceDisk(env.Bootstrap)
			o.tryWrongRestore(n, &env.Backup{Text: text, Sealed: true}, "a damaged backup")
		}
	}

	if b.Sealed && o.world.OneIn(4) {
		n.ReplaceDisk(env.Bootstrap)
		n.Mistake = pick(o.world,
			func(options *member.Options) { options.RestoreVersion = b.Version + 1 },
			func(options *member.Options) { options.MachineName = "another" })
		o.tryWrongRestore(n, b, "the backup of another state machine or version")
		n.Mistake = nil
	}

	if b.Version > o.world.FirstVersion && o.world.OneIn(2) {
		n.ReplaceDisk(env.Bootstrap)
		n.Binary = 1
		n.Oldest = 0
		n.Backup = b
		o.tryStart(n)
		if n.Binary == 1 { // a rolling upgrade may have installed another one meanwhile
			o.check.Backups.WrongRestore(n, "a binary that lacks the backup's version")
		}
		n.Binary = o.world.NewestBinary
	}
}

// interruptRestore cuts the power during a restore, after which the operator forgets the backup.
func (o *operator) interruptRestore(n *env.Node, b *env.Backup) {
	n.Backup = b
	if !o.tryStart(n) {
		return
	}
	n.Crash(true)
	o.tryWrongRestore(n, nil, "no backup, although it had begun to restore one")

	n.Mode = env.Join
	n.Refused = false
	if o.tryStart(n) {
		o.bootstrapWithoutBackup(n)
		n.Crash(false)
	}
	n.Mode = env.Bootstrap
}

// bootstrapWithoutBackup starts the other nodes for a moment, and calls Bootstrap at the one that
// has begun a restore, and at another. Both must refuse.
func (o *operator) bootstrapWithoutBackup(restoring *env.Node) {
	others := o.world.Voters(restoring)
	for _, n := range others {
		n.Release()
	}
	o.world.Hold(o.world.Timeout())

	for _, n := range []*env.Node{restoring, others[0]} {
		o.mustFail(n, "Bootstrap after an unfinished restore", "Bootstrap", nil,
			func(c *env.Call) error { return c.Member.Bootstrap(c.Context) })
	}
	for _, n := range others {
		n.Held++
		n.Crash(false)
	}
}

// damageBackup returns an empty backup, truncated ones, and some with a flipped bit.
func (o *operator) damageBackup(text string) []string {
	damaged := []string{""}
	anywhere := o.world.Random.IntN(len(text))
	inHeader, nearEnd := anywhere%100, len(text)-1-anywhere%20
	for _, at := range []int{anywhere, inHeader, nearEnd} {
		flipped := []byte(text)
		flipped[at] ^= 1 << o.world.Random.IntN(8)
		damaged = append(damaged, text[:at], string(flipped))
	}
	return damaged
}

func hasData(n *env.Node) bool { return n.Initialized() && !n.Disk.Erased }

// inspectCopies copies a data directory as a power failure would leave it, with and without damage.
func (o *operator) inspectCopies(n *env.Node, d time.Duration) {
	for range 4 {
		if hasData(n) {
			o.world.Stats.Did[plan.Inspect]++
			damaged := n.Disk.Copy()
			pick(o.world, damaged.DamageAtRandom, damaged.DamageLastRecord)()
			o.check.Durability.Inspect(n, n.Disk.Copy())
			o.check.Durability.Inspect(n, damaged)
		}
		o.world.Hold(d / 4)
	}
}

// rehearseSalvage salvages while the cluster goes on, so that it would contradict a state that was
// wrongly called certain.
func (o *operator) rehearseSalvage(d time.Duration) {
	for range 3 {
		o.salvageCopies()
		o.world.Hold(d / 3)
	}
}

// salvageCopies salvages copies of some data directories, as a power failure would leave them now.
// The operator may also find an older copy, and use a binary that is too old.
func (o *operator) salvageCopies() *env.Backup {
	current := o.copyDisks()
	intact := 0
	for _, d := range current {
		ofLearner := o.world.AnyNode(func(n *env.Node) bool { return n.Learner && n.Disk.ID == d.ID })
		isUnreadable := d.SyncedStore() != nil && d.SyncedStore().Unreadable ||
			d.SnapshotErrors > 1 && d.StoresQuarantine()
		if !d.Damaged && !d.HasWrongStore && !isUnreadable && !ofLearner {
			intact++
		}
	}

	copies := current
	if len(o.oldCopies) > 0 && o.world.OneIn(2) {
		copies = append(copies, pick(o.world, o.oldCopies...))
	}
	if len(o.oldCopies) == 0 || o.world.OneIn(4) {
		o.oldCopies = current
	}
	binary := o.world.NewestBinary
	if o.world.OneIn(4) {
		binary = 1
	}

	s := o.world.Salvage(binary, copies...)
	if s.Err == nil {
		o.world.Stats.Did[plan.Salvage]++
	}
	return o.check.Salvage.Returned(s, intact)
}

// copyDisks copies all data directories or some. It often damages one, preferably one that has
// replaced a vote, or the one with the latest checkpoint, on which a salvage relies most.
func (o *operator) copyDisks() (copies []*env.Disk) {
	all := o.world.OneIn(2)
	for _, n := range o.world.Select(hasData) {
		if all || o.world.OneIn(2) {
			copies = append(copies, n.Disk.Copy())
		}
	}

	switch choice := o.world.Random.IntN(4); {
	case choice == 0 || len(copies) == 0:
	case choice == 1:
		pick(o.world, copies...).DamageAtRandom()
	case slices.ContainsFunc(copies, (*env.Disk).DamageReplacement):
	default:
		byCheckpoint := func(a, b *env.Disk) int { return cmp.Compare(a.Synced.Slot, b.Synced.Slot) }
		slices.MaxFunc(copies, byCheckpoint).DamageAtRandom()
	}
	return copies
}
