package servicetest

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/machinecheck"
)

// A table executes "KEY=VALUE", and "KEY=" deletes. It can make one mistake.
type table struct {
	rows    map[string]string
	index   map[string]bool // the keys again, for handlers
	applied int             // a metric, which is not replicated

	convert func(value string) string // may be nil
	mistake string
}

func newTable(convert func(string) string) *table {
	return &table{rows: map[string]string{}, index: map[string]bool{}, convert: convert}
}

func (t *table) Apply(input string) string {
	t.applied++
	key, value, _ := strings.Cut(input, "=")
	if value == "" {
		delete(t.rows, key)
		delete(t.index, key)
		return ""
	}
	if t.convert != nil {
		value = t.convert(value)
	}
	t.rows[key], t.index[key] = value, true
	return ""
}

func (t *table) Snapshot() string {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(t.rows)) {
		b.WriteString(key + "=" + t.rows[key] + "\n")
	}
	return b.String()
}

func (t *table) Restore(snapshot string) error {
	if clear(t.rows); t.mistake != "stale index" {
		clear(t.index)
	}
	lines := bufio.NewScanner(strings.NewReader(snapshot))
	for lines.Scan() && (t.mistake != "one chunk" || len(t.rows) < 300) {
		key, value, _ := strings.Cut(lines.Text(), "=")
		if t.rows[key] = value; t.mistake != "no index" {
			t.index[key] = true
		}
	}
	return lines.Err()
}

// tables returns a service of tables whose values are times.
func tables(mistake string, convert func(string) string) Service[*table] {
	return Service[*table]{
		New: func() *table {
			t := newTable(convert)
			t.mistake = mistake
			return t
		},
		Command: func(s *Source, t *table) string {
			if t.applied > 2000 {
				panic("this generator is for short runs") // which keeps these tests cheap
			}
			return s.Pick("a=", "b=", "c=") + s.Pick("", fmt.Sprint(s.Now.Unix()))
		},
		Seeds:  1,
		Strict: true,
	}
}

func timeOf(value string) time.Time {
	seconds, _ := strconv.ParseInt(value, 10, 64)
	return time.Unix(seconds, 0)
}

func expired(value string) string { return fmt.Sprint(time.Now().After(timeOf(value))) }

var processSeed = maphash.MakeSeed()

func hashed(value string) string { return fmt.Sprint(maphash.String(processSeed, value)) }

func passes(t *testing.T, s Service[*table]) (log string) {
	outcome := outcomeOf(t, func(t testing.TB) { Test(t, s) })
	require.Empty(t, outcome.report)
	return outcome.log
}

func TestDifferenceBetweenProcessesIsNamed(t *testing.T) {
	for want, convert := range map[string]func(string) string{
		"the local time zone":          func(v string) string { return timeOf(v).Format(time.DateOnly) },
		"the number of processors":     func(string) string { return os.Getenv("GOMAXPROCS") },
		"same results in each process": hashed,
		"has encoded before": func(v string) string {
			var b strings.Builder
			_ = gob.NewEncoder(&b).Encode(struct{ Value string }{v})
			return strconv.Quote(b.String())
		},
	} {
		t.Run(want, func(t *testing.T) {
			require.Regexp(t, want+`\n.*\n  Apply.*\nthe snapshots differ`, reportOf(t, tables("", convert)))
		})
	}
}

func TestProcessesAreComparedByDefault(t *testing.T) {
	s := tables("", func(v string) string { return timeOf(v).Format(time.DateTime) })
	s.Strict = false
	require.Contains(t, reportOf(t, s), "must not depend on the local time zone")
}

// A child process runs only the subtest that called it, so there convert is nil. The machine then
// seems to break a rule, and the report must first name the likelier cause.
func TestSetupThatAChildSkipsIsNamedBeforeARule(t *testing.T) {
	var convert func(string) string
	t.Run("setup", func(*testing.T) { convert = strconv.Quote })
	t.Run("check", func(t *testing.T) {
		require.Regexp(t, `^seed 0: a child .*setup differs(?s).*breaks a rule`, reportOf(t, tables("", convert)))
	})
}

func TestFakeClocksBesideChannelsAndGoroutines(t *testing.T) {
	changed, done, started := make(chan struct{}), t.Context().Done(), false
	for name, harmless := range map[string]func(){
		"watchers": func() {
			close(changed)
			changed = make(chan struct{})
		},
		"janitor": func() { // its channel is from outside the bubble, so no fake clock can advance
			if !started {
				started = true
				go func() { <-done }()
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.Contains(t, reportOf(t, tables("", func(v string) string { harmless(); return expired(v) })),
				"Apply must not read the clock")
		})
	}
}

func TestCrashOnFakeClocksIsOnlyLogged(t *testing.T) {
	t.Parallel()
	pool := make(chan chan bool)
	defer close(pool)
	go func() {
		for done := range pool {
			close(done)
		}
	}()
	log := passes(t, tables("", func(v string) string {
		done := make(chan bool)
		pool <- done
		<-done
		return v
	}))
	require.Regexp(t, `not checked: fake clocks: the child process has ended: .*bubble`, log)
	require.NotContains(t, log, "other processes")
}

func TestRandomSetupPassesUnlessStrict(t *testing.T) {
	t.Parallel()
	s := tables("", hashed)
	s.Strict = false
	log := passes(t, s)
	require.Contains(t, log, "not checked: fake clocks: two processes differ even on the same clock")
	require.Contains(t, log, "not checked: other processes: a child process has other results; set Strict")
}

func TestEachCallHasItsOwnChildren(t *testing.T) {
	t.Parallel()
	require.NotRegexp(t, "clocks|processes|zone", passes(t, tables("", nil)))
	require.Contains(t, failureOf(t, func(t testing.TB) { Test(t, tables("", expired)) }), "must not read the clock")
}

func TestInvariantSeesRestoredMachines(t *testing.T) {
	for mistake, want := range map[string]string{
		"":            `^$`,
		"no index":    `(?s)a restored machine must keep the Invariant.*into a new machine`,
		"stale index": `(?s)a restored machine must keep the Invariant.*into a machine that is in use`,
	} {
		t.Run("with "+mistake, func(t *testing.T) {
			s := tables(mistake, nil)
			s.Invariant = func(_, after *table, _, _ string) error {
				if len(after.index) != len(after.rows) {
					return errors.New("the index is wrong")
				}
				return nil
			}
			require.Regexp(t, want, reportOf(t, s))
		})
	}
}

func TestInvariantMayReadAMetricUnlessStrict(t *testing.T) {
	s := tables("", nil)
	s.Strict, s.Invariant = false, func(_, after *table, _, _ string) error {
		if after.applied < len(after.rows) {
			return errors.New("more rows than commands")
		}
		return nil
	}
	require.Contains(t, passes(t, s), "the Invariant after Restore: Strict is not set")
}

// Both mistakes show within the first 1,024 steps, which run however slow the host is.
func TestLargeStateIsRestored(t *testing.T) {
	for mistake, want := range map[string]string{
		"one chunk":  `(?s)must carry over the whole state.*earlier steps.*only a large state`,
		"long value": `Restore must accept.*\n.*\n  Apply.*\n.*\n.*token too long`,
	} {
		t.Run(mistake, func(t *testing.T) {
			s := tables(mistake, nil)
			s.Strict = false
			s.Command = func(s *Source, t *table) string {
				if t.applied > 1000 {
					panic("enough")
				} else if mistake == "long value" && t.applied == 500 {
					return "long=" + strings.Repeat("x", 1<<16)
				}
				return fmt.Sprint(t.applied/2, "=x")
			}
			require.Regexp(t, want, reportOf(t, s))
		})
	}
}

func TestLargeStateKeepsItsBudget(t *testing.T) {
	tester := tables("", nil).tester()
	size, err := tester.checker.CheckLarge(tester.generator(0, largeSequence), func() bool { return true })
	require.NoError(t, err)
	require.InDelta(t, 1024, size.Steps, 2)
	require.Contains(t, passes(t, tables("", nil)), "not checked: a large state")
}

// The virtual clock reaches the limit for a call at once.
func TestGeneratorThatHangsInALargeStateIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := tables("", nil)
		s.Command = func(_ *Source, table *table) string {
			if table.applied > 500 {
				<-t.Context().Done()
			}
			return "a=x"
		}
		outcome := outcomeOf(t, func(t testing.TB) { s.tester().runLarge(t, 0) })
		require.Empty(t, outcome.report)
		require.Contains(t, outcome.log, "not checked: a large state: Command or Query has not returned")
	})
}

func TestMutatedCommandIsChecked(t *testing.T) {
	tester := releases(1, 2, "").tester()
	steps, err := tester.draw(0, 0)
	require.NoError(t, err)
	for _, at := range []int{0, 249, 255} {
		require.NoError(t, tester.checker.Check(around(steps, at, "a=\xff")))
		require.ErrorContains(t, tester.checker.Check(around(steps, at, "a=\n")), "Snapshot and Restore must")
	}
	require.Equal(t, machinecheck.Upgrade, around(steps, 249, "")[0].Kind)
}

// A release is a table that converts its values from version 2 on. It may have one other change.
type release struct {
	*table
	lowest, highest, version uint64
	change                   string
}

func (r *release) Versions() (lowest, highest uint64) { return r.lowest, r.highest }
func (r *release) Begin(version uint64)               { r.version = version }
func (r *release) Read(string) string                 { return fmt.Sprint("a query may change: ", r.highest) }

func (r *release) Apply(input string) string {
	if r.change == "encoding" {
		input = strings.NewReplacer("=", "", ":", "=").Replace(input)
	}
	if r.version >= 2 || r.change == "command" {
		input = strings.ToUpper(input)
	}
	return r.table.Apply(input)
}

func (r *release) Snapshot() string {
	if r.change == "snapshot" {
		return "#" + r.table.Snapshot()
	}
	return r.table.Snapshot()
}

func (r *release) Restore(snapshot string) error {
	if r.change == "reader" && strings.Contains(snapshot, "c=") { // which only the old generator draws
		return errors.New("unknown key")
	}
	if r.change == "old records" { // Only version 1 writes keys in lower case.
		snapshot = regexp.MustCompile(`(?m)^[a-z].*\n`).ReplaceAllString(snapshot, "")
	}
	return r.table.Restore(strings.TrimPrefix(snapshot, "#"))
}

func releases(lowest, highest uint64, change string) Service[*release] {
	return Service[*release]{
		New: func() *release { return &release{newTable(nil), lowest, highest, 0, change} },
		Command: func(s *Source, _ *release) string {
			switch change {
			case "encoding":
				return "a:x"
			case "reader":
				return "a=x"
			}
			return s.Pick("a=", "b=", "c=") + s.Pick("x", "y\xff")
		},
		Query: func(*Source, *release) string { return "?" },
		Seeds: 1,
	}
}

func script(t *testing.T, body string) string {
	if runtime.GOOS == "windows" {
		t.Skip("this needs a shell")
	}
	path := filepath.Join(t.TempDir(), "previous")
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+body+"\n"), 0o700))
	return path
}

// setPrevious makes this binary its own previous release, in which the test has the old service.
func setPrevious(t *testing.T, old Service[*release]) {
	if os.Getenv("IS_PREVIOUS") != "" {
		Test(t, old)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	t.Setenv(previousVariable, script(t, fmt.Sprintf(`IS_PREVIOUS=1 exec '%s' "$@"`, self)))
}

func TestUpgrade(t *testing.T) {
	const differs = "must behave as in the previous release.*"
	for name, c := range map[string]struct {
		old, next Service[*release]
		want      string
	}{
		"new version":    {releases(1, 1, ""), releases(1, 2, ""), `^$`},
		"two in common":  {releases(1, 2, ""), releases(1, 3, ""), `^$`},
		"none in common": {releases(1, 1, ""), releases(2, 2, ""), `^.*an upgrade needs one in common$`},
		"command": {releases(1, 1, ""), releases(1, 2, "command"),
			differs + `\n.*\n  Apply.*\nthe snapshots(?s).*SERVICETEST_PREVIOUS=\S+ SERVICETEST_SEEDS=0 go test`},
		"encoding": {releases(1, 1, ""), releases(1, 1, "encoding"), differs + `\n.*\n  Apply\(".=`},
		"snapshot": {releases(1, 1, ""), releases(1, 2, "snapshot"), "Snapshot and Restore " + differs},
		"reader":   {releases(1, 1, ""), releases(1, 1, "reader"), "(?s)Restore " + differs + "unknown key"},
	} {
		t.Run(name, func(t *testing.T) {
			setPrevious(t, c.old)
			require.Regexp(t, c.want, reportOf(t, c.next))
		})
	}
}

// A release that cannot read old records is right if commands have rewritten them all.
func TestRecordsOfDroppedVersionsAreCheckedByDefault(t *testing.T) {
	for name, c := range map[string]struct{ setting, change, want string }{
		"kept":      {"", "", `^$`},
		"lost":      {"", "old records", `(?s)previous release.*before version 2.*set SERVICETEST_OLD_RECORDS=0`},
		"rewritten": {"0", "old records", `^$`},
		"invalid":   {"yes", "", `must be 1 or 0$`},
	} {
		t.Run(name, func(t *testing.T) {
			setPrevious(t, releases(1, 2, ""))
			t.Setenv(oldRecordsVariable, c.setting)
			outcome := outcomeOf(t, func(t testing.TB) { Test(t, releases(2, 3, c.change)) })
			require.Regexp(t, c.want, outcome.report)
			require.Equal(t, c.setting == "0", strings.Contains(outcome.log, "not checked: records of"))
		})
	}
}

func TestUnusablePreviousBinaryFails(t *testing.T) {
	for path, want := range map[string]string{
		"":                                    "must be the path",
		"missing":                             "no such file",
		script(t, "echo PASS"):                "build it again",
		script(t, `echo '{"format": 2}' >&4`): "it speaks format 2",
		script(t, `echo '{"format": 1}' >&4`): "has ended",
	} {
		t.Setenv(previousVariable, path)
		require.Regexp(t, "^servicetest: SERVICETEST_PREVIOUS=.*"+want+".*$", reportOf(t, releases(1, 1, "")))
	}
}
