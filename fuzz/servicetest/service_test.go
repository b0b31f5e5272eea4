package servicetest

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/machinecheck"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// A failing test records its failure.
type failing struct {
	testing.TB
	report, log string
}

func (f *failing) Logf(format string, args ...any) { f.log += fmt.Sprintf(format+"\n", args...) }

func (f *failing) Fatalf(format string, args ...any) {
	f.report = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func failureOf(t *testing.T, test func(testing.TB)) string { return outcomeOf(t, test).report }

func outcomeOf(t *testing.T, test func(testing.TB)) *failing {
	f, done := &failing{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		test(f)
	}()
	<-done
	t.Log(f.log, f.report)
	return f
}

func reportOf[M paxos.StateMachine](t *testing.T, s Service[M]) string {
	t.Setenv("TMPDIR", t.TempDir()) // for the pages
	return failureOf(t, func(t testing.TB) { Test(t, s) })
}

func pageOf(t *testing.T, report string) string {
	path := regexp.MustCompile(`(?m)^Porcupine page: (.*)`).FindStringSubmatch(report)
	require.NotNil(t, path)
	page, err := os.ReadFile(path[1])
	require.NoError(t, err)
	return string(page)
}

func TestReportNamesTheRule(t *testing.T) {
	const random = 40 // the shrinking of a random failure may stop early
	for _, c := range []struct {
		mistake, want string
		commands      int
	}{
		{"map order", "Apply must depend only", random},
		{"unsorted snapshot", `(?s)Snapshot must return the same bytes.*json.Deterministic`, random},
		{"global", "Apply must depend only", 1},
		{"stored clock", "Apply must not read the clock", 1},
		{"compared clock", "Apply must not read the clock", 2},
		{"panic", `(?s)Apply must not panic.*\(\*registry\).Apply \(.*machines_test.go:\d+`, 1},
		{"reused buffer", "has returned must not change", 2},
		{"Read writes", "Read must not change the state", 1},
		{"stale cache", "Read must not affect later results", 2},
		{"omitted field", "Snapshot and Restore must carry over", 2},
		{"Restore fails", "Restore must accept", 1},
		{"Restore merges", "Restore must discard", 2},
		{"Restore keeps the cache", "Restore must discard", 2},
		{"Restore expires", "Restore must not read the clock", 1},
		{"RestoreFrom merges", "RestoreFrom must discard", 2},
		{"one read", "RestoreFrom must accept", 0},
		{"shallow Fork", "the state that Fork freezes", 2},
	} {
		t.Run(c.mistake, func(t *testing.T) {
			report := reportOf(t, registries(c.mistake))
			require.Regexp(t, c.want, report)
			require.LessOrEqual(t, strings.Count(report, "  Apply("), c.commands)
		})
	}

	one := newRegistry("")
	require.Contains(t, reportOf(t, serviceOf(func() *registry { return one })), "give each machine a new state")
	require.Regexp(t, `(?s)Snapshot and RestoreFrom must.*Begin\(4\)`,
		reportOf(t, serviceOf(func() *versioned { return &versioned{labeled: newLabeled(""), forgets: true} })))
}

func TestLawfulMachinesPass(t *testing.T) {
	t.Run("cache", func(t *testing.T) { Test(t, registries("")) })
	t.Run("random initial state", func(t *testing.T) {
		Test(t, serviceOf(func() *labeled { return newLabeled(rand.Text()) }))
	})
	t.Run("large", func(t *testing.T) {
		label := strings.Repeat("x", 300_000)
		Test(t, serviceOf(func() *labeled { return newLabeled(label) }))
	})
	t.Run("versioned", func(t *testing.T) {
		Test(t, serviceOf(func() *versioned { return &versioned{labeled: newLabeled("")} }))
	})
}

func TestDifferenceIsShownInLargeState(t *testing.T) {
	report := reportOf(t, serviceOf(func() *labeled {
		r := newRegistry("Read writes")
		return &labeled{r, r, strings.Repeat("x", 5000)}
	}))
	require.Regexp(t, `differ at byte 5023:\n +before Read +….*Token.*\n +after Read +….*:\{\}\}`, report)
}

func TestInvariant(t *testing.T) {
	s := registries("old token")
	require.Empty(t, reportOf(t, s), "the machine is its own model")
	s.Invariant = func(before, after *registry, _, output string) error {
		if strings.HasPrefix(output, "token") && after.Issued <= before.Issued {
			return errors.New("a token is issued again")
		}
		return nil
	}
	require.Regexp(t, `keep the Invariant\n.*\n(  Apply.*"token 1"\n){2}a token is issued again`, reportOf(t, s))
}

func TestModel(t *testing.T) {
	s := registries("old token")
	s.Model = porcupine.Model{ // the tokens of each name rise
		Partition: func(all []porcupine.Operation) [][]porcupine.Operation {
			parts := make([][]porcupine.Operation, 3)
			for _, o := range all {
				if name, ok := strings.CutPrefix(o.Input.(string), "take "); ok {
					parts[name[0]-'a'] = append(parts[name[0]-'a'], o)
				}
			}
			return parts
		},
		Init: func() any { return 0 },
		Step: func(state, _, output any) (bool, any) {
			var token int
			if _, err := fmt.Sscanf(output.(string), "token %d", &token); err != nil {
				return true, state
			}
			return token > state.(int), token
		},
		DescribeState: func(state any) string { return fmt.Sprint("<b>last token ", state) },
	}
	report := reportOf(t, s)
	require.Regexp(t, `(  Apply.*"token 1"\n){2}the Model rejects the last response of Apply`, report)
	require.Contains(t, pageOf(t, report), `gt;last token 1`)

	s.New = registries("").New
	require.Empty(t, reportOf(t, s))
}

func TestSeedRepeatsTheFailure(t *testing.T) {
	steps := func(seed string) string {
		t.Setenv(seedsVariable, seed)
		report := reportOf(t, registries("omitted field"))
		require.Contains(t, report,
			seedsVariable+"="+seed+" go test -run '^TestSeedRepeatsTheFailure$' multipaxos/fuzz/servicetest")
		require.Contains(t, pageOf(t, report), "Restore into a new machine")
		return report[strings.Index(report, "\n"):strings.Index(report, "Porcupine page")]
	}
	require.Equal(t, steps("17"), steps("17"))
	require.NotEqual(t, steps("17"), steps("18446744073709551615"))
}

// The servers' clients come back to the first step, so only they repeat a command.
func TestOrderOfTheServersIsChecked(t *testing.T) {
	s := registries("")
	s.Invariant = func(_, _ *registry, _, output string) error {
		if output == "taken" {
			return errors.New("repeated")
		}
		return nil
	}
	tester := s.tester()
	steps := []machinecheck.Step{{Input: "take a 1"}}
	require.NoError(t, tester.checker.Check(steps))
	_, err := fullsim.OnServers(tester.checker, steps, 0)
	require.ErrorContains(t, err, "keep the Invariant")

	tester.checker.New = func() paxos.Machine { return newRegistry("global") }
	_, err = fullsim.OnServers(tester.checker, steps, 0)
	require.ErrorContains(t, err, "breaks a rule: Apply must depend only")
}

func TestBadService(t *testing.T) {
	for want, spoil := range map[string]func(*Service[*registry]){
		"needs New and Command": func(s *Service[*registry]) { s.Command = nil },
		"needs Query":           func(s *Service[*registry]) { s.Query = nil },
		"needs Init and Step":   func(s *Service[*registry]) { s.Model.Init = func() any { return 0 } },
		"must not be negative":  func(s *Service[*registry]) { s.Seeds = -1 },
		"the generator has failed": func(s *Service[*registry]) {
			s.Command = func(s *Source, _ *registry) string { return s.Pick() }
		},
	} {
		s := registries("")
		spoil(&s)
		require.Contains(t, reportOf(t, s), want)
	}
	for _, seeds := range []string{"x", "5-1", "-1", "1-"} {
		t.Setenv(seedsVariable, seeds)
		require.Contains(t, reportOf(t, registries("")), "it must be a seed")
	}
}

func TestSlowSeedOutlastsItsInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &worker{patience: workerPatience, run: func(seed uint64) string {
			time.Sleep(time.Duration(seed) * time.Second)
			return fmt.Sprint("seed ", seed)
		}}
		require.Empty(t, w.try(12))
		require.Empty(t, w.try(1))
		require.Contains(t, w.try(2), "seed 12\nThis seed belongs to an earlier input")
		require.Equal(t, "seed 3", w.try(3))
	})
}

// A migrating registry gets a random label in version 2.
type migrating struct{ *labeled }

func (m migrating) Versions() (lowest, highest uint64) { return 1, 2 }
func (m migrating) Read(string) string                 { return m.label }

func (m migrating) Begin(version uint64) {
	if version == 2 {
		m.label = rand.Text()
	}
}

// The servers may notice a random Begin in a query, before any command of the new version.
func TestServersBlameBegin(t *testing.T) {
	checker := serviceOf(func() migrating { return migrating{newLabeled("")} }).tester().checker
	steps := []machinecheck.Step{{Input: "take a 1"}, {Kind: machinecheck.Read, Input: "?a"}}
	noticed := 0
	for seed := range uint64(6) {
		if _, err := fullsim.OnServers(checker, steps, seed); err != nil {
			require.ErrorContains(t, err, "Begin must depend only", "seed %d", seed)
			noticed++
		}
		if noticed > 0 && !testenv.AtLeast(testenv.CI) {
			break
		}
	}
	require.NotZero(t, noticed)
}
