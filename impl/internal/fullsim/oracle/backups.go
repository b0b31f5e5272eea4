package oracle

import "multipaxos/impl/internal/fullsim/env"

// Backups checks that a backup holds a recent state of the cluster, and its version.
type Backups struct {
	checker
	history     *History
	divergence  *Divergence
	generations map[int]uint64 // by cluster
}

// Restoring is called when the current cluster has replaced the one of which b is a backup.
func (o *Backups) Restoring(b *env.Backup) {
	o.generations[o.world.Cluster] = 1
	if b.Sealed {
		o.generations[o.world.Cluster] += o.generations[o.world.Cluster-1]
	}
}

func (o *Backups) checkGeneration(s *env.Server) {
	if got, want := s.Status.Generation, o.generations[o.world.Cluster]; s.Status.Joined && got != want {
		o.violate(propertyBackups, "generation at %v: got %d, want %d", s.Node, got, want)
	}
}

// Taking is called before a method that returns the state. It returns the check of the text, which
// in turn returns nil if the backup is of no use.
func (o *Backups) Taking(n *env.Node, method string) func(text string) *env.Backup {
	h := o.history
	witness := method + " at " + n.String()
	cluster := o.world.Cluster
	calledAt := o.world.Now
	minCount := h.acknowledged()
	minVersion := h.MinVersion
	if method == "StreamLocalBackup" {
		minCount, minVersion = 0, 0
	}

	return func(text string) *env.Backup {
		if cluster != o.world.Cluster {
			return nil
		}
		b := o.parse(text, propertyBackups, witness)
		if b == nil || b.State.Diverged {
			o.divergence.checkContained(calledAt, witness)
			return nil
		}

		h.commit(b.State, propertyBackups, witness)
		if b.State.Count < minCount {
			o.violate(propertyBackups, "%s has %d commands, but %d were acknowledged before the call", witness,
				b.State.Count, minCount)
		}
		if written := b.SnapshotVersion; written < minVersion || b.Sealed && b.Version != written {
			o.violate(propertyBackups, "%s names version %d and has a state of version %d, after version %d had begun",
				witness, b.Version, written, minVersion)
		}
		h.acknowledge(b.State.Count)
		return b
	}
}

// WriterFailed checks the result of writing a backup to a writer that has failed.
func (o *Backups) WriterFailed(c *env.Call, err error) {
	if err == nil {
		o.violate(propertyBackups, "%s at %v hides the error of its writer", c.Method, c.Node)
	}
}

// Streamed checks the size that StreamBackup has announced.
func (o *Backups) Streamed(c *env.Call, announced int64, written int) {
	if announced != int64(written) {
		o.violate(propertyBackups, "StreamBackup at %v announces %d bytes, and writes %d", c.Node, announced, written)
	}
}

// WrongRestore checks that a node has refused to start after a mistake in a restore.
func (o *Backups) WrongRestore(n *env.Node, mistake string) {
	if !n.Refused {
		o.violate(propertyBackups, "%v bootstraps with %s", n, mistake)
	}
}

func (o *Backups) parse(text, property, witness string) *env.Backup {
	b, err := o.world.ParseBackup(text)
	if err != nil {
		o.violate(property, "%s cannot be restored: %v", witness, err)
		return nil
	}
	if !b.State.Forged && b.Coupons != b.State.Coupons {
		o.violate(property, "%s has lost data of version 2", witness)
	}
	return b
}
