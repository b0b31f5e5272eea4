package linear

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear/internal/slotless"
	"multipaxos/impl/bank"
)

// Deposits to different accounts are not independent: one may have used the serial of the other.
func TestSerialsTieDepositsTogether(t *testing.T) {
	first, second := bank.DepositWithSerial(teller, "k0", 1, 7), bank.DepositWithSerial(teller, "k1", 1, 7)
	for output, want := range map[string]Verdict{"refused already-paid": Linearizable, "ok 11": Violation} {
		h := script(t, initialSnapshot("bank", 2),
			fmt.Sprintf("call 1 1 %s\ncall 2 1 %s\nreturn 2 1 0 %s\nreturn 1 1 0 ok 11", first, second, output))
		report := check(t, h, Options{})
		require.Equal(t, want, report.Verdict, output)
		require.Equal(t, byJustInTime, report.Judgements[0].checker, "only this search uses bankKeys")
	}
}

func TestReportAbbreviatesSerials(t *testing.T) {
	head := initialSnapshot("bank", 0)
	s, err := restoreBank(fmt.Sprintf("%s #%024x #%024x #%024x #%024x a=1", head, 1, 2, 3, 4))
	require.NoError(t, err)
	require.Equal(t, fmt.Sprintf("%s #%024x … #%024x a=1", head, 1, 4), slotless.FormatState(s))
	require.Equal(t, "a=1", describeState(s))
}
