package fullsim

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"multipaxos/impl/disk"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/server/backup"
)

// This file has the procedures for disaster recovery: backup, restore and salvage.

// A recoveryPoint is a backup with the state that it holds.
type recoveryPoint struct {
	text    string
	sealed  bool   // it has a header and a checksum
	state   *state // nil if the text is damaged
	version uint64 // 0: unknown
}

func (w *world) backUp(n *node, _ Fault) {
	if w.takeBackup(n, []string{"Snapshot", "Stream", "Backup", "StreamBackup"}[w.random.IntN(4)]) != nil {
		w.stats.Did[Backup]++
	}
}

// takeBackup calls a method that returns the state, and checks the result. It returns nil if the
// call fails.
func (w *world) takeBackup(n *node, method string) *recoveryPoint {
	var text strings.Builder
	cluster, called, minCount, minVersion := w.cluster, w.now, w.acknowledged(), w.minVersion
	timeout, _ := w.timeout()
	later := func(write func(io.Writer) error, err error) error {
		if err != nil {
			return err
		}
		w.wait(w.upTo(w.StateTime)) // the member goes on meanwhile
		if w.random.IntN(4) == 0 {  // it may be called again, also after an error
			room := limitedWriter(w.random.IntN(w.State + 5))
			if err := write(&room); err == nil && room < 0 {
				w.violate(propertyBackups, "%s at %v hides the error of its writer", method, n.id)
			}
		}
		return write(&text)
	}
	err := n.call(method, timeout, func(ctx context.Context, m *member.Member) error {
		switch method {
		case "Snapshot":
			snapshot, err := m.Snapshot(ctx)
			text.WriteString(snapshot)
			return err
		case "Stream":
			return later(m.Stream(ctx))
		case "Backup":
			return m.Backup(ctx, &text)
		}
		write, size, err := m.StreamBackup(ctx)
		if err = later(write, err); err == nil && size != int64(text.Len()) {
			w.violate(propertyBackups, "StreamBackup at %v announces %d bytes, and writes %d", n.id, size, text.Len())
		}
		return err
	})
	if err != nil || cluster != w.cluster {
		return nil
	}
	witness := method + " at " + n.id.String()
	p := w.checkBackup(text.String(), propertyBackups, witness)
	switch {
	case p == nil:
		w.checkContained(called, witness)
	case p.state.count < minCount:
		w.violate(propertyBackups, "%s has %d commands, but %d were acknowledged before the call", witness,
			p.state.count, minCount)
	case p.sealed && (p.version < max(minVersion, p.state.version) || p.version > w.begunVersion):
		w.violate(propertyBackups, "%s has version %d, but version %d had begun before, and %d by now", witness,
			p.version, max(minVersion, p.state.version), w.begunVersion)
	default:
		w.acknowledge(p.state.count)
	}
	return p
}

// A limitedWriter discards so many bytes, and then fails.
type limitedWriter int

func (room *limitedWriter) Write(b []byte) (int, error) {
	if *room -= limitedWriter(len(b)); *room < 0 {
		return 0, errFull
	}
	return len(b), nil
}

// checkBackup checks that a backup holds a state of the log. It returns nil if the state has
// diverged.
func (w *world) checkBackup(text, property, witness string) *recoveryPoint {
	p := w.parseBackup(text, property, witness)
	if p == nil || p.state.diverged {
		return nil
	}
	w.commit(p.state, property, witness)
	return p
}

func (w *world) parseBackup(text, property, witness string) *recoveryPoint {
	t := &tally{version: 1, w: w, state: w.root, anyTail: w.Workload != nil}
	r, err := backup.NewReader(strings.NewReader(text))
	if err == nil {
		err = streamer{t}.RestoreFrom(r)
	}
	if err != nil {
		w.violate(property, "%s cannot be restored: %v", witness, err)
		return nil
	}
	if !t.state.forged && t.coupons != t.state.coupons {
		w.violate(property, "%s has lost data of version 2", witness)
	}
	return &recoveryPoint{text: text, sealed: !r.Bare, state: t.state, version: r.Version}
}

// restore takes a backup, and some time later replaces the cluster by one that is restored from it.
func (w *world) restore(n *node, f Fault) {
	var p *recoveryPoint
	for ; p == nil; n = w.nodeAfter(n) {
		method := "Backup"
		// Earlier releases made bare snapshots. Those of versions 2 and 3 look alike.
		if w.Versions <= 2 && w.Workload == nil && w.random.IntN(3) == 0 {
			method = "Snapshot"
		}
		if p = w.takeBackup(n, method); p == nil {
			w.wait(w.Patience / 8)
		}
	}
	w.hold(w.upTo(f.For))
	w.stats.Did[Restore]++
	w.restoreCluster(p)
}

// restoreCluster destroys the cluster, and bootstraps a new one from a backup. The clients live on.
// The operator may first try a damaged copy of the backup or a binary that is too old, or forget
// the backup after an interruption, and that must fail.
func (w *world) restoreCluster(p *recoveryPoint) {
	for _, n := range w.nodes {
		n.replaceDisk(joinCluster)
		n.binary, n.oldest, n.echoes = w.newestBinary, 0, nil
		n.held++
	}
	w.rewind(p.state, p.version)
	w.newCluster()
	w.oldCopies = nil
	first := w.nodes[0]
	first.held--
	if p.sealed && w.random.IntN(2) == 0 {
		damaged := w.damageBackup(p.text)
		first.mode, first.backup = bootstrapCluster, &recoveryPoint{text: damaged, sealed: true}
		if w.tryStart(first, never) {
			w.violate(propertyBackups, "%v starts from a damaged backup, with %d of %d bytes", first.id, len(damaged),
				len(p.text))
		}
	}
	if p.sealed && w.random.IntN(4) == 0 {
		first.replaceDisk(bootstrapCluster)
		first.backup, first.mistake = p, func(o *member.Options) { o.MachineName = "another" }
		if w.random.IntN(2) == 0 {
			first.mistake = func(o *member.Options) { o.RestoreVersion = p.version + 1 }
		}
		if w.tryStart(first, never) {
			w.violate(propertyBackups, "%v restores the backup of another state machine or version", first.id)
		}
		first.mistake = nil
	}
	if p.version > w.firstVersion && w.random.IntN(2) == 0 {
		first.replaceDisk(bootstrapCluster)
		if first.backup, first.binary = p, 1; w.tryStart(first, never) {
			w.violate(propertyBackups, "%v restores version %d with a binary that lacks it", first.id, p.version)
		}
		first.binary = w.newestBinary
	}
	first.replaceDisk(bootstrapCluster)
	first.backup = p
	if len(w.nodes) > 1 && w.random.IntN(4) == 0 && w.tryStart(first, never) {
		first.crash(true)
		if first.backup = nil; w.tryStart(first, never) {
			w.violate(propertyBackups, "%v bootstraps without the backup that it had begun to restore", first.id)
		}
		if first.mode, first.refused = joinCluster, false; w.tryStart(first, never) {
			w.mustFail(first, "Bootstrap after an unfinished restore", "Bootstrap", nil,
				func(ctx context.Context, m *member.Member) error { return m.Bootstrap(ctx) })
			first.crash(false)
		}
		first.mode = bootstrapCluster
	}
	first.backup, first.refused = p, false
	first.start()
	for _, n := range w.nodes[1:] {
		n.held--
		n.start()
	}
}

// damageBackup empties or truncates a backup, or flips a bit.
func (w *world) damageBackup(text string) string {
	at := w.random.IntN(len(text))
	if w.random.IntN(2) == 0 {
		at %= 100 // in the header
	}
	switch w.random.IntN(3) {
	case 0:
		return ""
	case 1:
		return text[:at]
	}
	b := []byte(text)
	b[at] ^= 1 << w.random.IntN(8)
	return string(b)
}

// salvage salvages copies of some data directories, as a power failure would leave them now. One
// may be damaged, and the binary may be too old. The cluster goes on, so it would contradict a
// state that was wrongly called certain.
func (w *world) salvage(_ *node, f Fault) {
	for range 3 {
		w.salvageCopies()
		w.hold(f.For / 3)
	}
}

// inspectCopies copies a data directory as a power failure would leave it now, with and without
// damage, and examines the copy. Inspect must report damage exactly if Open rejects the copy,
// and otherwise both must find all that was synced.
func (w *world) inspectCopies(n *node, f Fault) {
	for range 4 {
		if n.disk.synced.Slot != 0 && !n.disk.erased {
			w.stats.Did[Inspect]++
			who, damaged := "a copy of the data directory of "+n.id.String(), n.disk.copy()
			damaged.damageAtRandom()
			w.inspect(n.disk.copy(), who)
			w.inspect(damaged, who)
		}
		w.hold(f.For / 4)
	}
}

func (w *world) inspect(s *store, who string) {
	files := new(disk.Memory)
	for _, f := range s.files {
		copied, _ := files.Create(f.name) // nothing fails in memory
		_, _ = copied.Write(f.bytes(0))
	}
	report, err := disk.Inspect(files)
	damage, id := errors.Join(err, errors.Join(report.Damage...)), report.Identity
	id.Disk = 0
	log, err := disk.Open(files, id)
	if (err == nil) != (damage == nil) || err != nil && !s.damaged {
		w.violate(propertyDurability, "%s (damaged: %t): Inspect reports %v, and Open %v", who, s.damaged, damage, err)
	}
	if err != nil {
		return
	}
	w.checkDurable(who, s, log.Durable(), log.Latest())
	w.checkDurable(who+" (inspected)", s, report.Durable, log.Latest())
	if err := log.Close(); err != nil {
		w.violate(propertyShutdown, "cannot close %s: %v", who, err)
	}
}

// rebuild replaces the cluster by one that is restored from a salvaged state.
func (w *world) rebuild(*node, Fault) {
	if p := w.salvageCopies(); p != nil {
		w.stats.Did[Rebuild]++
		w.restoreCluster(p)
	}
}

// copyDisks copies all data directories or some. It often damages one, preferably the one with the
// latest checkpoint, on which a salvage relies most. The operator may also find an older copy.
func (w *world) copyDisks() (copies []disk.Files, intact int) {
	all := w.random.IntN(2) == 0
	var stores []*store
	for _, n := range w.nodes {
		if n.disk.synced.Slot != 0 && !n.disk.erased && (all || w.random.IntN(2) == 0) {
			stores = append(stores, n.disk.copy())
		}
	}
	if choice := w.random.IntN(4); choice > 0 && len(stores) > 0 {
		victim := slices.MaxFunc(stores, func(a, b *store) int { return cmp.Compare(a.synced.Slot, b.synced.Slot) })
		if choice == 1 {
			victim = stores[w.random.IntN(len(stores))]
		}
		victim.damageAtRandom()
	}
	for _, s := range stores {
		isLearner := func(n *node) bool { return n.learner && n.disk.id == s.id }
		if copies = append(copies, s); !s.damaged && !slices.ContainsFunc(w.nodes, isLearner) {
			intact++
		}
	}
	if old := w.oldCopies; len(old) > 0 && w.random.IntN(2) == 0 {
		copies = append(copies, old[w.random.IntN(len(old))])
	}
	if len(w.oldCopies) == 0 || w.random.IntN(4) == 0 {
		w.oldCopies = stores
	}
	return copies, intact
}

func (w *world) salvageCopies() *recoveryPoint {
	copies, intact := w.copyDisks()
	binary := w.newestBinary
	if w.random.IntN(4) == 0 {
		binary = 1
	}
	var machines []*tally
	s, err := salvageDisks(copies, func() paxos.Machine {
		machine := w.newMachine(nil, binary)
		machines = append(machines, tallyOf(machine))
		return machine
	}, w.LowLimits)
	if !w.Minimal && slices.ContainsFunc(machines, func(t *tally) bool { return !t.closed }) {
		w.violate(propertyShutdown, "salvage leaves a state machine open")
	}
	if s != nil {
		w.checkSalvaged(s, copies, err == nil)
	}
	if err != nil {
		if intact > 0 && binary >= w.allowedVersions && w.divergence.disk == nil {
			w.violate(propertySalvage, "salvage fails, although %d data directories are intact: %v", intact, err)
		}
		if s != nil { // it ends where a version starts that the binary does not know
			w.checkBackup(s.State, propertySalvage, "the partial state of a salvage")
		}
		return nil
	}
	w.stats.Did[Salvage]++
	if binary < w.newestBinary {
		newest, err := salvageDisks(copies, func() paxos.Machine { return w.newMachine(nil, w.newestBinary) },
			w.LowLimits)
		if err == nil && newest.Slot != s.Slot {
			w.violate(propertySalvage, "salvage with an old binary stops silently at slot %d, but slot %d is certain",
				s.Slot, newest.Slot)
		}
	}
	p := w.checkBackup(s.State, propertySalvage, "the certain state of a salvage")
	if p != nil {
		p.version = s.Version
	}
	likely := w.parseBackup(s.Likely, propertySalvage, "the likely state of a salvage")
	if p != nil && likely != nil && 2*intact > len(w.voters()) && w.stable() && !w.hasAcknowledged(likely.state) {
		w.violate(propertySalvage, "salvage of %d intact data directories finds %d commands, but not the %d that were "+
			"acknowledged", intact, likely.state.count, w.acknowledged())
	}
	return p
}

// hasAcknowledged reports whether a state includes all acknowledged commands.
func (h *history) hasAcknowledged(s *state) bool {
	for s.count > h.acknowledged() && s.parent != nil {
		s = s.parent
	}
	return s == h.log[h.acknowledged()]
}

// checkSalvaged checks that a salvage calls no more certain than was chosen, and no less than an
// intact copy records, and that it lists all other votes. An incomplete one has stopped at a
// version.
func (w *world) checkSalvaged(s *member.Salvaged, copies []disk.Files, complete bool) {
	p := w.parseBackup(s.State, propertySalvage, "the certain state of a salvage")
	if p == nil {
		return
	}
	if p.state.diverged {
		mayBeUsed := func(files disk.Files) bool {
			c := files.(*store)
			return c.id == w.divergence.disk.id && !strings.Contains(c.standing(), " quarantined true ")
		}
		if w.stats.Did[Diverge] == 1 && !slices.ContainsFunc(copies, mayBeUsed) {
			w.violate(propertyDivergence, "salvage uses the snapshot of a quarantined member")
		}
		return
	}
	w.checkCertain(s.Slot, p.state)
	if want, known := w.slots[s.Slot]; known && (p.state.count != want.count || complete && s.Version != want.version) {
		w.violate(propertySalvage, "salvage has %d commands and version %d below slot %d, but the cluster %d and %d",
			p.state.count, s.Version, s.Slot, want.count, want.version)
	}
	listed := map[paxos.Slot]bool{}
	for _, perhaps := range s.Perhaps {
		if listed[perhaps.Slot] = true; perhaps.Slot < s.Slot || len(perhaps.Votes) == 0 {
			w.violate(propertySalvage, "salvage ends at slot %d, and lists %+v", s.Slot, perhaps)
		}
	}
	for _, files := range copies {
		c := files.(*store)
		if c.damaged || c.oldFormat || w.divergence.disk != nil || w.allowedVersions > 1 {
			continue // it may lack decisions, or its snapshot or log may be of no use
		}
		if known := max(c.synced.Slot, c.synced.Decided); s.Slot < known {
			w.violate(propertySalvage, "salvage ends at slot %d, but an intact copy has all slots below %d", s.Slot,
				known)
		}
		for slot := range c.synced.Accepted.All() {
			if slot >= s.Slot && !listed[slot] {
				w.violate(propertySalvage, "salvage omits the vote of an intact copy in slot %d", slot)
			}
		}
	}
}
