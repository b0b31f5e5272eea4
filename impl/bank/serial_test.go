package bank

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func serial(n int) string { return fmt.Sprintf("%024x", n) }

// pay applies a deposit of 1 to the account a.
func pay(b *Bank, serial uint64) string { return b.Apply(DepositWithSerial(key, "a", 1, serial)) }

func restored(t *testing.T, snapshot string) *Bank {
	t.Helper()
	b := new(Bank)
	require.NoError(t, b.RestoreFrom(strings.NewReader(snapshot)))
	require.True(t, snapshot == b.Snapshot(), "the snapshot has changed")
	return b
}

// fullBank has paid the serials 10, 20, 30 and so on.
func fullBank(t *testing.T) *Bank {
	var snapshot strings.Builder
	snapshot.WriteString(newBank().Snapshot())
	for i := range MaxSerials {
		snapshot.WriteString(" #" + serial(10*(i+1)))
	}
	return restored(t, snapshot.String()+" a=0")
}

func TestDepositIsPaidOnce(t *testing.T) {
	b := newBank()
	for i, step := range []struct{ input, output string }{
		{DepositWithSerial(key, "a", 1, 5), "ok 1"},
		{DepositWithSerial(key, "a", 1, 5), "refused already-paid"},
		{DepositWithSerial(key, "b", 9, 5), "refused already-paid"},
		{DepositWithSerial(key, "a", math.MaxInt64, 5), "refused already-paid"},
		{DepositWithSerial(TellerKey(2), "a", 1, 5), "refused wrong-signature"},
		{strings.Replace(DepositWithSerial(key, "a", 1, 5), serial(5), serial(6), 1), "refused wrong-signature"},
		{DepositWithoutSerial(key, "a", 1), "refused no-serial"},
		{strings.Replace(DepositWithoutSerial(key, "a", 1), " 1 ", " 1 "+serial(6), 1), "refused wrong-signature"},
		{DepositWithSerial(key, "a", math.MaxInt64, 6), "refused overflow 1"},
		{DepositWithSerial(key, "a", 1, 6), "ok 2"}, // The refusals have not used up the serial.
		{DepositWithSerial(key, "a", 1, 0), "ok 3"}, // It was overtaken.
		{DepositWithSerial(key, "a", 1, 0), "refused already-paid"},
	} {
		require.Equal(t, step.output, b.Apply(step.input), "step %d", i)
		b = restored(t, b.Snapshot())
	}
	require.Equal(t, newBank().Snapshot()+" #"+serial(0)+" #"+serial(5)+" #"+serial(6)+" a=3", b.Snapshot())
	require.Equal(t, serial(6), b.HighestSerial())
}

func TestLowestSerialExpires(t *testing.T) {
	b := fullBank(t)
	for i, step := range []struct {
		serial uint64
		output string
	}{
		{10, "refused already-paid"},
		{5, "ok 1"}, // It leaves the list at once.
		{5, "refused expired"},
		{4, "refused expired"},
		{10, "refused already-paid"},
		{1 << 20, "ok 2"},
		{10, "refused expired"},
		{20, "refused already-paid"},
		{25, "ok 3"},
		{20, "refused expired"},
		{25, "refused already-paid"},
	} {
		require.Equal(t, step.output, pay(b, step.serial), "step %d", i)
		b = restored(t, b.Snapshot())
	}
	require.Less(t, len(b.Snapshot()), 107_000)
}

func TestSerialsRiseWhileTheClockStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		previous := ""
		for range 30 {
			op, err := Parse(Deposit(key, "a", 1))
			require.NoError(t, err)
			require.Greater(t, op.Serial(), previous)
			previous = op.Serial()
		}
	})
}

func TestCopiesHaveTheirOwnSerials(t *testing.T) {
	b := newBank()
	for n := range uint64(10) {
		clone, fork, before := b.Clone(), b.Fork(), b.Snapshot()
		require.True(t, b.Equal(clone))
		pay(b, 100+n)
		pay(clone, 200+n)
		require.False(t, b.Equal(clone))
		require.Equal(t, "refused already-paid", pay(b, 100+n))
		require.Equal(t, before, fork())

		fork, before = b.Fork(), b.Snapshot()
		pay(b, n) // It goes before the serials that the fork has.
		require.Equal(t, before, fork())
	}
	require.False(t, newBank().Equal(newBank(WithoutSerials())))
	require.False(t, newBank().Equal(restored(t, newBank().Snapshot()+" #.."+serial(1))))
}

func TestRestoreRejectsMisplacedSerials(t *testing.T) {
	head, one, two := newBank().Snapshot(), serial(1), serial(2)
	for _, snapshot := range []string{
		head + " #", head + " #1", head + " #..", head + " #..1", head + " #" + strings.ToUpper(serial(10)),
		head + " #" + one + " #" + one, head + " #" + two + " #" + one,
		head + " #.." + one + " #" + one, head + " #" + one + " #.." + two, head + " #.." + one + " #.." + two,
		head + " a=1 #" + one,
		newBank(WithoutSerials()).Snapshot() + " #" + one, newBank(WithoutSerials()).Snapshot() + " #.." + one,
		strings.Replace(fullBank(t).Snapshot(), " a=0", " #"+serial(1<<20), 1),
	} {
		require.Error(t, new(Bank).Restore(snapshot), "%.200q", snapshot)
	}
}

func TestExpireUpTo(t *testing.T) {
	b := newBank()
	require.Empty(t, b.HighestSerial())
	require.NoError(t, b.ExpireUpTo(serial(7)))
	require.Equal(t, serial(7), b.HighestSerial())
	require.Equal(t, "refused expired", pay(b, 7))
	require.Equal(t, "ok 1", pay(b, 8))
}

func TestSerialsMoveToAnotherBank(t *testing.T) {
	expiring := fullBank(t)
	pay(expiring, 15)
	for _, from := range []*Bank{newBank(), fullBank(t), expiring} {
		to := newBank()
		require.NoError(t, to.RestoreSerials(from.Serials()))
		require.Equal(t, from.expired, to.expired)
		require.Equal(t, from.paid, to.paid)
	}
	for _, serials := range []string{serial(1), "#" + serial(2) + " #" + serial(1), "#" + serial(1) + " a=1"} {
		require.Error(t, newBank().RestoreSerials(serials), serials)
	}
}

// Until the upgrade, a bank must respond like a node that knows no serials.
func TestUpgradeEndsRepeatableDeposits(t *testing.T) {
	b := Upgradable{restored(t, "bank 1 "+strings.Fields(newBank().Snapshot())[2])}
	old := "deposit a 1 mZeoF1yPFvylsofsRxPvQHLgxDEbXy-W8VXWYbTNVs5y9jvTIhl0K0ruuOKDew7pbxSXyvdrmbGRnUHeJHv_CQ"
	require.Equal(t, old, DepositWithoutSerial(key, "a", 1))

	b.Begin(1)
	require.False(t, b.RequiresSerials())
	require.Equal(t, "ok 1", b.Apply(old))
	require.Equal(t, "ok 2", b.Apply(old))
	require.Equal(t, "error bad-signature", pay(b.Bank, 1))
	require.Equal(t, "error bad-signature", b.Apply(Deposit(key, "a", 0)))
	require.Equal(t, "error bad-signature", b.Read(Deposit(key, "a", 1)))

	b.Begin(2)
	require.Equal(t, "refused no-serial", b.Apply(old))
	require.Equal(t, "ok 3", pay(b.Bank, 1))
	require.Equal(t, "error no-query", b.Read(Deposit(key, "a", 1)))

	b.Begin(1) // A new cluster begins with that version.
	require.True(t, b.RequiresSerials())
}
