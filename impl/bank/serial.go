package bank

// This file makes a bank pay each deposit at most once.
//
// The teller, who signs the deposits, gives each a unique number, its serial. The bank lists the
// highest serials that it has paid, and refuses those. To bound the list, the lowest serial
// expires, and the bank then refuses every serial up to that one. A single counter would be smaller
// than the list, but would refuse deposits that overtake each other.
//
// Only a bank of format 2 has serials. A bank of the older format 1 pays a deposit as often as it
// is sent.
//
// Invariant: each paid serial is in Bank.paid, or is not above Bank.expired.

import (
	"crypto/ed25519"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"
)

// MaxSerials is the number of paid serials that a bank lists. When a serial leaves the list, it
// expires, and so do all lower serials.
const MaxSerials = 4096

// serialLen is the number of hexadecimal digits in a serial. All serials have that length, so they
// compare as strings.
const serialLen = 24

// Deposit builds a deposit with a new serial, signed with the teller's key. The serial consists of
// the time and 40 random bits, so each call returns another deposit.
func Deposit(teller ed25519.PrivateKey, account string, amount int64) string {
	serial := fmt.Sprintf("%014x%010x", nextMicrosecond(), rand.Uint64N(1<<40))
	return sign(teller, account, amount, serial)
}

// DepositWithSerial is [Deposit] for code that must be reproducible, such as a seeded test. These
// serials are lower than those of Deposit, so use only one of the two functions for a bank.
func DepositWithSerial(teller ed25519.PrivateKey, account string, amount int64, serial uint64) string {
	return sign(teller, account, amount, fmt.Sprintf("%0*x", serialLen, serial))
}

// DepositWithoutSerial builds a deposit for a bank of format 1, which pays it as often as it is
// sent.
func DepositWithoutSerial(teller ed25519.PrivateKey, account string, amount int64) string {
	return sign(teller, account, amount, "")
}

// lastSigned holds the time in the serial that Deposit has made last.
var lastSigned struct {
	sync.Mutex
	microsecond int64
}

// nextMicrosecond returns the time, but never the same or an earlier one. Otherwise new deposits
// would expire if the clock stood still, as a fake clock does, or if it was set back.
func nextMicrosecond() int64 {
	lastSigned.Lock()
	defer lastSigned.Unlock()
	lastSigned.microsecond = max(lastSigned.microsecond+1, time.Now().UnixMicro())
	return lastSigned.microsecond
}

// WithoutSerials gives the bank format 1, in which a deposit has no serial and can be repeated. The
// simulated bank has that format, because a seed or a saved run determines the text of its
// commands.
func WithoutSerials() Option {
	return func(b *Bank) { b.repeatable = true }
}

// Upgradable is a bank that implements batch.Versioned. At version 2, a bank of format 1 changes to
// format 2, which also ends all deposits that were signed without a serial.
//
// A bank of format 2 is the same under both versions. So a new cluster, which begins at version 1,
// needs no upgrade, and version 1 is right for any bare snapshot.
type Upgradable struct{ *Bank }

// Versions implements batch.Versioned.
func (Upgradable) Versions() (lowest, highest uint64) { return 1, 2 }

// Begin implements batch.Versioned.
func (u Upgradable) Begin(version uint64) {
	if version >= 2 {
		u.repeatable = false
	}
}

// Remedy returns advice if a bank has rejected a deposit as expired or for having the other format,
// and otherwise "". The response itself cannot say more, because all nodes must respond alike.
func Remedy(input, output string) string {
	op, _ := parse(input)
	switch {
	case op.Serial() != "" && output == "error bad-signature":
		return "this bank takes no deposits with a serial yet: once all nodes run this release, run 'cluster upgrade'"
	case output == "refused no-serial":
		return "this bank takes only deposits with a serial: sign the deposit again with 'cluster sign'"
	case output == "refused expired":
		return "the serial is so low that the bank no longer knows whether it has paid this deposit: if the " +
			"deposit is new, correct the clocks of the machines that sign; if a fast clock has signed earlier " +
			"deposits, replace the teller's key, and restore the table of 'cluster backup' without its first " +
			"line and its line 'serial'"
	}
	return ""
}

// RequiresSerials reports whether the bank has format 2.
func (b *Bank) RequiresSerials() bool { return !b.repeatable }

// HighestSerial returns the highest serial that is paid or has expired, or "" if there is none.
func (b *Bank) HighestSerial() string {
	if len(b.paid) == 0 {
		return b.expired
	}
	return b.paid[len(b.paid)-1]
}

// Serials returns the expired and the paid serials as a snapshot lists them, or "" if there are
// none.
func (b *Bank) Serials() string {
	var text strings.Builder
	b.writeSerials(&text)
	return strings.TrimPrefix(text.String(), " ")
}

// RestoreSerials gives a bank without any serials the [Bank.Serials] of the bank from which its
// balances come.
func (b *Bank) RestoreSerials(serials string) error {
	for field := range strings.FieldsSeq(serials) {
		serial, ok := strings.CutPrefix(field, "#")
		if !ok {
			return fmt.Errorf("serial %.60q does not begin with #", field)
		}
		if err := b.restoreSerial(serial); err != nil {
			return err
		}
	}
	return nil
}

// ExpireUpTo makes a bank without any serials refuse that serial and all lower ones. To move the
// serials of another bank, prefer [Bank.RestoreSerials]: if that bank's [Bank.HighestSerial] comes
// from a fast clock, all new deposits would expire too.
func (b *Bank) ExpireUpTo(serial string) error {
	switch {
	case !validSerial(serial):
		return fmt.Errorf("serial %.60q is not %d hexadecimal digits in lower case", serial, serialLen)
	case b.repeatable || b.HighestSerial() != "":
		return fmt.Errorf("serial %s cannot expire: the bank has format 1, or already has serials", serial)
	}
	b.expired = serial
	return nil
}

func validSerial(text string) bool {
	return len(text) == serialLen && strings.Trim(text, "0123456789abcdef") == ""
}

// refuseSerial returns the response to a deposit whose serial cannot be paid, or else "".
func (b *Bank) refuseSerial(serial string) (refusal string) {
	if b.repeatable {
		return ""
	}
	if serial <= b.expired {
		return "refused expired"
	}
	if _, found := slices.BinarySearch(b.paid, serial); found {
		return "refused already-paid"
	}
	return ""
}

// recordSerial lists a serial as paid. Clones and forks share the elements of the list, so it may
// append to the list, but not move its elements.
func (b *Bank) recordSerial(serial string) {
	if b.repeatable {
		return
	}
	serial = strings.Clone(serial) // do not keep a message buffer alive
	if i, _ := slices.BinarySearch(b.paid, serial); i == len(b.paid) {
		b.paid = append(b.paid, serial)
	} else {
		b.paid = slices.Concat(b.paid[:i], []string{serial}, b.paid[i:])
	}
	if len(b.paid) > MaxSerials {
		b.expired, b.paid = b.paid[0], b.paid[1:]
	}
}

// writeSerials writes the fields of a snapshot that hold serials, each after a space.
func (b *Bank) writeSerials(text io.StringWriter) {
	if b.expired != "" {
		_, _ = text.WriteString(" #.." + b.expired)
	}
	for _, serial := range b.paid {
		_, _ = text.WriteString(" #")
		_, _ = text.WriteString(serial)
	}
}

// restoreSerial adds a field of a snapshot, without its "#".
func (b *Bank) restoreSerial(field string) error {
	if serial, ok := strings.CutPrefix(field, ".."); ok {
		return b.ExpireUpTo(serial)
	}
	if b.repeatable || !validSerial(field) || field <= b.HighestSerial() || len(b.paid) == MaxSerials {
		return fmt.Errorf("serial %.60q is invalid or out of place", field)
	}
	b.paid = append(b.paid, field)
	return nil
}
