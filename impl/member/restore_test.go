package member

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// shop counts its money in cents from version 2 on, and then also has coupons. Like many decoders,
// its RestoreFrom does not read to the end.
type shop struct {
	highest, version uint64
	money, coupons   int
}

func (s *shop) Versions() (lowest, highest uint64) { return 1, s.highest }
func (s *shop) Begin(version uint64) {
	if s.version = version; version == 2 {
		s.money *= 100
	}
}

func (s *shop) Apply(string) string {
	s.money++
	s.coupons += int(s.version) - 1
	return ""
}

func (s *shop) Snapshot() string {
	if s.version == 1 {
		return fmt.Sprintf("%d;", s.money)
	}
	return fmt.Sprintf("%d+%d;", s.money, s.coupons)
}

func (s *shop) Restore(snapshot string) error { return s.RestoreFrom(strings.NewReader(snapshot)) }

func (s *shop) RestoreFrom(r io.Reader) error {
	s.coupons = 0
	if n, err := fmt.Fscanf(r, "%d+%d", &s.money, &s.coupons); n == 0 {
		return err
	}
	return nil
}

func (s *shop) Stream() func(io.Writer) error {
	snapshot := s.Snapshot()
	return func(w io.Writer) error { return batch.WriteText(w, snapshot) }
}

func shopOptions(o *Options) {
	o.Machine, o.MachineName = func() paxos.StateMachine { return &shop{highest: 2} }, "shop"
}

// upgradedShop returns the backup of a shop at version 2 with the state "101+1;".
func upgradedShop(t *testing.T) string {
	m := newCluster(t, 1, shopOptions).start(1)
	_, err := m.Invoke(await.Context(t), "")
	require.NoError(t, err)
	_, err = m.Upgrade(await.Context(t))
	require.NoError(t, err)
	_, err = m.Invoke(await.Context(t), "")
	require.NoError(t, err)
	var b bytes.Buffer
	require.NoError(t, m.Backup(await.Context(t), &b))
	_, size, err := m.StreamBackup(await.Context(t))
	require.NoError(t, err)
	require.EqualValues(t, b.Len(), size)
	return b.String()
}

func TestRestoreKeepsVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			backup, want         string
			given, wantedVersion uint64
		}{
			{upgradedShop(t), "101+1;", 0, 2},
			{"101+1;", "101+1;", 0, 2},
			{"101;", "101;", 0, 1},
			{"101", "101+0;", 2, 2},
		} {
			c := newCluster(t, 3, func(o *Options) {
				shopOptions(o)
				o.Restore, o.RestoreVersion = test.backup, test.given
			})
			c.joined()
			for _, m := range c.nodes {
				snapshot, err := m.Snapshot(await.Context(t))
				require.NoError(t, err)
				require.Equal(t, test.want, snapshot)
				require.Equal(t, test.wantedVersion, m.Status().Version)
			}
		}
	})
}

func TestRestoreRejectsBadBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good := upgradedShop(t)
		for want, change := range map[string]func(*Options){
			"backup is empty":          func(o *Options) { o.Restore, o.RestoreFrom = "", strings.NewReader("") },
			"truncated":                func(o *Options) { o.Restore = good[:len(good)-1] },
			"checksum mismatch":        func(o *Options) { o.Restore = strings.Replace(good, "101+", "301+", 1) },
			"another state machine":    func(o *Options) { o.MachineName = "bank" },
			"got 2, want 1":            func(o *Options) { o.RestoreVersion = 1 },
			"none from 1 to 2":         func(o *Options) { o.Restore = "101" },
			"version 2 is not support": func(o *Options) { o.Machine = newLedger },
		} {
			o := newCluster(t, 1, shopOptions).optionsOf(1)
			o.Restore = good
			change(&o)
			_, err := Start(o)
			require.ErrorContains(t, err, want)
		}
	})
}

func TestRestoreIntoAUsedDirectoryFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backup := upgradedShop(t)
		c := newCluster(t, 1, shopOptions)
		_, err := c.start(1).Invoke(await.Context(t), "")
		require.NoError(t, err)
		c.kill(1)
		o := c.optionsOf(1)
		o.Bootstrap, o.Join, o.RestoreFrom = true, false, strings.NewReader(backup)
		_, err = Start(o)
		require.ErrorIs(t, err, ErrClusterExists)

		for name, restart := range map[string]func(*Options){
			"a bare snapshot":  func(o *Options) { o.Bootstrap, o.Join, o.Restore = true, false, "101;" },
			"a backup to join": func(o *Options) { o.Bootstrap, o.Join, o.Restore = false, true, backup },
		} {
			c.options = func(o *Options) { shopOptions(o); restart(o) }
			state, err := c.start(1).Snapshot(await.Context(t))
			require.NoError(t, err, name)
			require.Equal(t, "1;", state, name)
			c.kill(1)
		}
	})
}

func TestBootstrapDoesNotForgetUnfinishedRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		backup := "anne 5\n"
		c := newCluster(t, 3, func(o *Options) { o.Restore = backup })
		c.start(1)
		c.kill(1) // before a majority has joined
		o := c.optionsOf(1)
		o.Restore = ""
		_, err := Start(o)
		require.ErrorContains(t, err, "an earlier restore did not finish")

		c.joined()
		c.kill(1)
		names, err := c.disks[1].List()
		require.NoError(t, err)
		require.NotContains(t, names, "restoring")
		backup = ""
		output, err := c.start(1).Invoke(await.Context(t), "anne")
		require.NoError(t, err)
		require.Equal(t, "6", output)
	})
}
