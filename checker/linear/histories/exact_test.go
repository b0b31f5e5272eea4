package histories

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// randomDecimal draws from few digits, so that many of its numbers are equal or nearly so.
func randomDecimal(random *rand.Rand) string {
	pick := func(list ...string) string { return list[random.IntN(len(list))] }
	zeros := strings.Repeat("0", maxPadding)
	return pick("", "-") + pick("0", "1", "10", "1"+zeros, "10"+zeros) +
		pick("", ".0", ".1", ".10", ".25", ".99", "."+zeros+"1", ".0"+zeros+"1") +
		pick("", "", "e0", "E1", "e-1", "e+40", "e41", "e-40", "e-41", "e-42")
}

func TestNumbersHaveOneTextIfAndOnlyIfTheyAreEqual(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	textOf := map[string]string{} // by the exact value
	for range 5000 {
		written := randomDecimal(random)
		exact, _ := new(big.Rat).SetString(written)
		for _, form := range []string{written, exact.String()} {
			canonical, ok := numeral(form)
			require.True(t, ok, form)
			reread, _ := new(big.Rat).SetString(canonical)
			require.Equal(t, exact.String(), reread.String(), form)
			if earlier, seen := textOf[exact.String()]; seen {
				require.Equal(t, earlier, canonical, form)
			}
			textOf[exact.String()] = canonical
		}
	}
}

func TestNumeral(t *testing.T) {
	for written, want := range map[string]string{
		"3N": "3", "+3": "3", "3.0M": "3", "0X1f": "31", "-0x0": "0", "2/6": "1/3", "-0.0": "0",
		"10e999999999": "1e1000000000", "-1.5e-999999999": "-15e-1000000000",
	} {
		canonical, ok := numeral(written)
		assert.True(t, ok, written)
		assert.Equal(t, want, canonical)
	}
	for _, written := range []string{"", "-", "010", "1/0", "010/3", "1e", "1.2.3", "1_0", "--1", "1e99999999999"} {
		_, ok := numeral(written)
		assert.False(t, ok, written)
	}
}

func TestInstantsHaveTheOrderOfTheirNumbers(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	previous, previousExact := instant{}, new(big.Rat)
	for range 5000 {
		canonical, _ := numeral(randomDecimal(random))
		at, err := numericInstant(canonical)
		if err != nil {
			continue
		}
		exact, _ := new(big.Rat).SetString(canonical)
		require.Equal(t, exact.Cmp(previousExact), at.compare(previous), "%v and %v", exact, previousExact)
		require.True(t, strings.HasPrefix(canonical, at.String()), canonical)
		previous, previousExact = at, exact
	}
}

// twoWritesAndARead returns a history whose read has the first value. timeFormat takes 1 to 6.
func twoWritesAndARead(first, second, timeFormat string) (text string) {
	operations := []string{`"write","value":` + first, `"write","value":` + second, `"read","result":` + first}
	for i, operation := range operations {
		text += fmt.Sprintf(`{"f":%s,"call":`+timeFormat+`,"return":`+timeFormat+"}\n", operation, 2*i+1, 2*i+2)
	}
	return text
}

func TestNearlyEqualValuesDiffer(t *testing.T) {
	for values, want := range map[[2]string]linear.Verdict{
		{"1.000000000000000001", "1.000000000000000002"}: linear.Violation,
		{"9007199254740993.0", "9007199254740992"}:       linear.Violation,
		{"1e-400", "0"}:                 linear.Violation,
		{"1e999999999", "1e999999998"}:  linear.Violation,
		{`"v\udc80"`, `"v\udc81"`}:      linear.Violation,
		{`"v\udc80"`, `"v\ufffd"`}:      linear.Violation,
		{`"v\udc80"`, `"v\\udc80"`}:     linear.Violation,
		{"1.0", "1"}:                    linear.Linearizable,
		{"1e999999999", "10e999999998"}: linear.Linearizable,
		{`"\u0076\uDC80"`, `"v\udc80"`}: linear.Linearizable,
		{`"\ud83d\ude00"`, `"😀"`}:       linear.Linearizable,
	} {
		assert.Equal(t, want, checkText(t, twoWritesAndARead(values[0], values[1], "%d"), Options{}).Verdict, values)
	}
}

func TestNearlyEqualTimesDiffer(t *testing.T) {
	for _, format := range []string{"1799148000.10000000%d", "1.79914800010000000%de9", "0.10000000000000000000%d",
		`"2026-01-05T11:00:01.50000000000%dZ"`, `"2026-01-05 11:00:0%d.500000000+00:00"`} {
		assert.Equal(t, linear.Violation, checkText(t, twoWritesAndARead("1", "2", format), Options{}).Verdict, format)
	}
}

func TestRefusalOfATimeNamesItsCause(t *testing.T) {
	for format, want := range map[string]string{
		"922337203685477600%d":   "f:1: call 9223372036854776001 is outside the range of int64",
		`"2026-01-05T11:00:0%d"`: `such as "2026-01-05T11:00:01.5Z"`,
	} {
		_, err := Parse("f", []byte(twoWritesAndARead("1", "2", format)), Options{})
		assert.ErrorContains(t, err, want)
	}
}
