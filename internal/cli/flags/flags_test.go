package flags

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/urfave/cli/v3"
)

// read returns the values of a command's flags.
func read(t *testing.T, args ...string) (n int, seed uint64, limit time.Duration, err error) {
	c := &cli.Command{
		Name: "c",
		Flags: []cli.Flag{&Int{Name: "n", Value: 3}, &Uint64{Name: "seed", Value: 1},
			&Duration{Name: "limit", Value: time.Minute}},
		Action: func(_ context.Context, c *cli.Command) error {
			n, seed, limit = c.Int("n"), c.Uint64("seed"), c.Duration("limit")
			return nil
		},
		OnUsageError: func(_ context.Context, _ *cli.Command, err error, _ bool) error { return err },
	}
	return n, seed, limit, c.Run(t.Context(), append([]string{"c"}, args...))
}

func TestNumbersAreDecimal(t *testing.T) {
	for text, want := range map[string]int{
		"010": 10, "008": 8, "0": 0, "000": 0, "7": 7, "0_10": 10, "1_000": 1000, "0x10": 16,
		"0o10": 8, "0b11": 3, " 5\r": 5,
	} {
		n, seed, _, err := read(t, "--n", text, "--seed", text)
		assert.NoError(t, err, text)
		assert.Equal(t, want, n, text)
		assert.Equal(t, uint64(want), seed, text)
	}
	n, seed, limit, err := read(t, "--n", "-010", "--limit", "90s")
	assert.NoError(t, err)
	assert.Equal(t, []any{-10, uint64(1), 90 * time.Second}, []any{n, seed, limit})
}

func TestErrorsDescribeValidInput(t *testing.T) {
	for want, args := range map[string][]string{
		`invalid value "1,000" for flag -n: must be an integer`:             {"--n", "1,000"},
		`invalid value "-1" for flag -seed: must be a non-negative integer`: {"--seed", "-1"},
		`the number is too large`:                                           {"--seed", "18446744073709551616"},
		`missing unit, as in 1.5s or 1.5m`:                                  {"--limit", "1.5"},
		`must be a duration such as 1.5s, 500ms or 2m`:                      {"--limit", "soon"},
	} {
		_, _, _, err := read(t, args...)
		assert.ErrorContains(t, err, want)
	}
}
