// Package flags provides command-line flags for numbers and durations in common notations.
package flags

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
)

// The kinds of flags. Numbers are decimal: 010 is 10. The prefixes 0x, 0o and 0b stand for other
// bases, and 1_000 is 1000.
type (
	Int      = cli.FlagBase[int, cli.NoConfig, number[int]]
	Uint64   = cli.FlagBase[uint64, cli.NoConfig, number[uint64]]
	Duration = cli.FlagBase[time.Duration, cli.NoConfig, duration]
)

type number[T int | uint64] struct{ to *T }

// Create, like the other exported methods, implements an interface of package cli.
func (number[T]) Create(value T, to *T, _ cli.NoConfig) cli.Value {
	*to = value
	return number[T]{to}
}

func (number[T]) ToString(value T) string { return fmt.Sprint(value) }
func (n number[T]) Get() any              { return *n.to }
func (n number[T]) String() string {
	if n.to == nil {
		return ""
	}
	return fmt.Sprint(*n.to)
}

func (n number[T]) Set(text string) (err error) {
	switch to := any(n.to).(type) {
	case *int:
		var n int64
		n, err = strconv.ParseInt(decimal(text), 0, strconv.IntSize)
		*to = int(n)
	case *uint64:
		*to, err = strconv.ParseUint(decimal(text), 0, 64)
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return errors.New("the number is too large")
	case err != nil && strings.HasPrefix(text, "-"):
		return errors.New("must be a non-negative integer")
	case err != nil:
		return errors.New("must be an integer")
	}
	return nil
}

// decimal removes leading zeros, which package strconv would read as an octal prefix.
func decimal(text string) string {
	sign, digits := "", strings.TrimSpace(text)
	if strings.HasPrefix(digits, "-") || strings.HasPrefix(digits, "+") {
		sign, digits = digits[:1], digits[1:]
	}
	for len(digits) > 1 && digits[0] == '0' && strings.Contains("0123456789_", digits[1:2]) {
		digits = strings.TrimPrefix(digits[1:], "_")
	}
	return sign + digits
}

type duration struct{ to *time.Duration }

func (duration) Create(value time.Duration, to *time.Duration, _ cli.NoConfig) cli.Value {
	*to = value
	return duration{to}
}

func (duration) ToString(value time.Duration) string { return value.String() }
func (d duration) Get() any                          { return *d.to }
func (d duration) String() string {
	if d.to == nil {
		return ""
	}
	return d.to.String()
}

func (d duration) Set(text string) (err error) {
	text = strings.TrimSpace(text)
	if *d.to, err = time.ParseDuration(text); err == nil {
		return nil
	}
	if _, number := strconv.ParseFloat(text, 64); number == nil {
		return fmt.Errorf("missing unit, as in %ss or %[1]sm", text)
	}
	return errors.New("must be a duration such as 1.5s, 500ms or 2m")
}
