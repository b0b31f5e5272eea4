package histories

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// An instant is a time in any unit. It is exact: if rounding made a return and a later call equal,
// their operations would count as concurrent.
type instant struct {
	whole    int64  // the time, rounded down
	fraction string // the decimals of the rest, without trailing zeros

	isCalendar bool // it was written as in RFC 3339, and whole counts seconds since 1970
}

func (a instant) compare(b instant) int {
	if a.whole != b.whole {
		return cmp.Compare(a.whole, b.whole)
	}
	return strings.Compare(a.fraction, b.fraction)
}

func (a instant) before(b instant) bool { return a.compare(b) < 0 }

func (a instant) String() string {
	switch {
	case a.fraction == "":
		return strconv.FormatInt(a.whole, 10)
	case a.whole < 0:
		return fmt.Sprintf("-%d.%.60s", -(a.whole + 1), complement(a.fraction))
	}
	return fmt.Sprintf("%d.%.60s", a.whole, a.fraction)
}

// complement returns the decimals of 1 - 0.decimals. The last decimal must not be 0.
func complement(decimals string) string {
	digits := []byte(decimals)
	for i, digit := range digits {
		digits[i] = '9' - (digit - '0')
	}
	digits[len(digits)-1]++
	return string(digits)
}

func later(a, b instant) instant {
	if a.before(b) {
		return b
	}
	return a
}

// These are earlier and later than any other time. Users of Porcupine give the second one to an
// operation that never returned.
var (
	longAgo = instant{whole: math.MinInt64}
	never   = instant{whole: math.MaxInt64}
)

// These errors follow the name of a field and its value.
var (
	errNoTime = errors.New(`must be a decimal number, or a time as in RFC 3339, such as "2026-01-05T11:00:01.5Z"`)

	errTimeRange = errors.New("is outside the range of int64; JavaScript and jq before 1.7 round large integers, " +
		"so check the file that the harness wrote")
)

// parseInstant accepts a number, or a string as in RFC 3339.
func parseInstant(v value) (instant, error) {
	switch v.kind {
	case number:
		return numericInstant(v.text)
	case text:
		return calendarInstant(v.text)
	}
	return instant{}, errNoTime
}

// numericInstant takes the canonical text of a number.
func numericInstant(canonical string) (instant, error) {
	digits, decimals, _ := strings.Cut(canonical, ".")
	whole, err := strconv.ParseInt(digits, 10, 64)
	switch {
	case errors.Is(err, strconv.ErrRange) || whole == math.MinInt64 && decimals != "":
		return instant{}, errTimeRange
	case err != nil: // a ratio, or a huge exponent
		return instant{}, errNoTime
	case digits[0] == '-' && decimals != "":
		return instant{whole: whole - 1, fraction: complement(decimals)}, nil
	}
	return instant{whole: whole, fraction: decimals}, nil
}

// calendarInstant takes a time as in RFC 3339, which allows lower case, and a space between the
// date and the time.
func calendarInstant(text string) (instant, error) {
	text = strings.ToUpper(text)
	t, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1))
	if err != nil {
		return instant{}, errNoTime
	}
	at := instant{whole: t.Unix(), isCalendar: true}
	if point := strings.IndexAny(text, ".,"); point >= 0 { // Package time keeps only nine decimals.
		at.fraction = strings.TrimRight(text[point+1:strings.LastIndexAny(text, "Z+-")], "0")
	}
	return at, nil
}

func (r *reader) instant(v value, field string) instant {
	at, err := parseInstant(v)
	if err != nil {
		r.fail(v.line, "%s %v %v", field, v, err)
	}
	return at
}
