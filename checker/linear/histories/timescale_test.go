package histories

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/linear"
)

var runStart = time.Date(2026, 1, 5, 11, 0, 0, 0, time.UTC)

// timeScales write the given second of a run.
var timeScales = map[string]func(second int) string{
	"RFC 3339": func(s int) string { return fmt.Sprintf(`"2026-01-05T11:00:%02dZ"`, s) },
	"s":        func(s int) string { return fmt.Sprint(runStart.Unix() + int64(s)) },
	"ms":       func(s int) string { return fmt.Sprint(runStart.Unix()+int64(s), "e3") },
	"µs":       func(s int) string { return fmt.Sprint(runStart.Unix()+int64(s), "e6") },
	"ns":       func(s int) string { return fmt.Sprint(runStart.Unix()+int64(s), "e9") },
}

func timedLine(operation string, call, end any) string {
	return fmt.Sprintf(`{"f":%s,"call":%v,"return":%v}`+"\n", operation, call, end)
}

func TestTimesOfTwoScalesAreRefused(t *testing.T) {
	for firstName, first := range timeScales {
		for secondName, second := range timeScales {
			operations := timedLine(`"write","value":1`, first(1), first(2)) +
				timedLine(`"write","value":2`, second(3), second(4)) + timedLine(`"read","result":1`, first(5), first(6))
			var events string
			for i, scale := range []func(int) string{first, second, first} {
				for j, kind := range []string{"invoke", "ok"} {
					events += fmt.Sprintf(`{"process":%d,"type":%q,"f":%s,"time":%s}`+"\n", i, kind,
						[]string{`"write","value":1`, `"write","value":2`, `"read","value":1`}[i], scale(2*i+j))
				}
			}
			for _, text := range []string{operations, events} {
				if firstName == secondName {
					assert.Equal(t, linear.Violation, checkText(t, text, Options{Order: "time"}).Verdict, text)
				} else {
					_, err := Parse("f", []byte(text), Options{Order: "time"})
					assert.ErrorContains(t, err, "record all times with one clock, in one unit", text)
				}
			}
		}
	}
}

func TestOneTimeOfAnotherScaleIsRefused(t *testing.T) {
	date, ms, ns := timeScales["RFC 3339"], timeScales["ms"], timeScales["ns"]
	for _, times := range [][4]string{
		{ns(1), ns(2), ms(3), ns(4)},
		{ns(1), ns(2), "0", ns(4)},
		{ns(1), ns(2), "0", "0"},
		{ns(1), ns(2), "86400e9", "86401e9"}, // a monotonic clock
		{date(1), date(2), `"0001-01-01T00:00:00Z"`, date(4)},
	} {
		text := timedLine(`"write","value":1`, times[0], times[1]) + timedLine(`"read","result":null`, times[2], times[3])
		_, err := Parse("f", []byte(text), Options{})
		assert.ErrorContains(t, err, "f:2: the time ", text)
		assert.ErrorContains(t, err, " at f:1: ", text)
	}
}

func TestOwnFormatOrderedByTimeRefusesTwoUnits(t *testing.T) {
	h := &linear.History{Machine: "register", Initial: "nil", Name: "f"}
	for i, at := range []time.Duration{time.Duration(runStart.UnixNano()), time.Duration(runStart.UnixMilli())} {
		client := uint64(i + 1)
		h.Events = append(h.Events, linear.Event{Kind: linear.Call, Client: client, Seq: 1, Input: "read", Time: at},
			linear.Event{Kind: linear.Return, Client: client, Seq: 1, Output: "nil", Time: at + 1})
	}
	var text strings.Builder
	assert.NoError(t, linear.Write(&text, h))
	_, err := Parse("f", []byte(text.String()), Options{Order: "time"})
	assert.ErrorContains(t, err,
		"f:4: the time 1767610800001 is of another kind or unit than 1767610800000000000 at f:2")
}

func TestTimesThatOrderNothingMayHaveAnyScale(t *testing.T) {
	at := timeScales["RFC 3339"]
	stale := timedLine(`"write","value":1`, at(1), at(2)) + timedLine(`"write","value":2`, at(3), at(4)) +
		timedLine(`"read","result":1`, at(5), at(6))
	for _, extra := range []string{
		timedLine(`"write","value":9`, at(7), math.MaxInt64),
		timedLine(`"write","value":9,"error":"timeout"`, at(7), 0),
		timedLine(`"write","value":9,"type":"fail"`, 0, 0),
		timedLine(`"write","value":9`, 0, 1), // It sets the initial state.
		`{"process":"nemesis","f":"kill","call":12}`,
	} {
		assert.Equal(t, linear.Violation, checkText(t, stale+extra, Options{}).Verdict, extra)
	}

	var events string
	for i, event := range []string{"invoke :f :write :value 1", "ok :f :write :value 1", "invoke :f :read",
		"ok :f :read :value 1"} {
		events += fmt.Sprintf("{:process 0 :type :%s :time %s}\n", event, []string{at(i), strconv.Itoa(i)}[i/2])
	}
	assert.True(t, checkText(t, events, Options{}).Passed(), "the order of the file counts")
}

// A clock that counts nanoseconds from the start of a run passes through the dates in seconds and
// in milliseconds.
func TestPauseIsNoChangeOfUnit(t *testing.T) {
	for _, times := range [][2]int64{{1000, 3600e9}, {2e9, 3600e9}, {2e9, 1800e9}, {1e9, 86400e9}} {
		text := timedLine(`"write","value":1`, times[0], times[0]+1) + timedLine(`"read","result":1`, times[1], times[1]+1)
		assert.True(t, checkText(t, text, Options{}).Passed(), text)
	}
}

func TestCalendarTimeMayBeInLowerCase(t *testing.T) {
	for _, format := range []string{`"2026-01-05t11:00:0%dz"`, `"2026-01-05t11:00:01.5%dz"`} {
		assert.Equal(t, linear.Violation, checkText(t, twoWritesAndARead("1", "2", format), Options{}).Verdict, format)
	}
}
