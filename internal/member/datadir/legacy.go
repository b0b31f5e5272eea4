package datadir

// This file is needed only for the data directories of release 2.

// UpgradeFormat converts the data directory to the current format once all members run this binary
// or a later one, and reports whether it did. Until then, the operator can roll back.
func (s *Dir) UpgradeFormat(allUpgraded func() bool) bool {
	if !s.wal.Aged() || !allUpgraded() {
		return false
	}
	if !s.created {
		s.log.Info("all members are upgraded from release 2: converting the data directory, " +
			"which that release cannot read")
	}
	s.wal.Renew()
	return true
}
