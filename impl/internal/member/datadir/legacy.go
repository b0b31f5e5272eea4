package datadir

// This file is needed only for the data directories of release 2.

// ObserveSessionProtocol takes the session protocol of the checkpoint with which the node starts.
// A joining node writes the old format even in a new cluster, so the format alone does not show
// that release 2 has ever run.
func (s *Dir) ObserveSessionProtocol(protocol int) {
	s.mayRollBack = s.wal.Durable().Slot != 0 && protocol < 2
}

// UpgradeFormat converts the data directory to the current format once all members run this binary
// or a later one, and reports whether it did. Until then, the operator can roll back.
func (s *Dir) UpgradeFormat(allUpgraded func() bool) bool {
	if !s.wal.Aged() || !allUpgraded() {
		return false
	}
	if s.mayRollBack {
		s.log.Info("all members are upgraded from release 2: converting the data directory, " +
			"which that release cannot read")
	}
	s.wal.Renew()
	return true
}
