package codeproof

import (
	"bytes"
	"cmp"
	"flag"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/internal/mutant"
	"multipaxos/internal/testutil/testenv"
)

var zoo = flag.Int("zoo", 8, "try every n-th bug of fuzz/zoo")

// A verdict says why a change is not accepted. At most one of its reasons is set.
type verdict struct {
	checker *checker
	run     *run
	failed  *obligation
	refused error // the code is outside the supported language, or trusted code has changed
}

var parts = []part{safety, progress}

// judge proves the rules of safety for a mutant.
func judge(t *testing.T, m mutant.Mutant) verdict { return judgeParts(t, m, safety) }

// judgeParts proves parts of the cases that a mutant affects, cheap cases first, up to the first
// that fails.
func judgeParts(t *testing.T, m mutant.Mutant, parts ...part) verdict {
	edited, err := m.Apply(root)
	require.NoError(t, err)
	dir := path.Dir(m.Hunks[0].File)
	p, err := readProject(root, dir, edited)
	if err != nil {
		return verdict{refused: err}
	}
	v := verdict{checker: newChecker(t, p)}
	for _, before := range affectedRuns(t, p, dir) {
		theorem := p.theorems[slices.Index(realProgram(t, dir).theorems, before.theorem)]
		if v.run, v.refused = p.execute(theorem, before.choices); v.refused != nil {
			return v
		}
		for _, part := range parts {
			v.failed, err = v.checker.solve(t.Context(), v.run, part)
			require.NoError(t, err)
			if v.failed != nil {
				return v
			}
		}
	}
	pins, err := readPins(root, dir)
	require.NoError(t, err)
	v.refused = p.checkPins(pins)
	return v
}

// affectedRuns returns the cases that run a function that differs in p. Those that prove something
// about it come first.
func affectedRuns(t *testing.T, p *program, dir string) []*run {
	original, runs := realProgram(t, dir), realRuns(t, dir)
	var changed []string
	for _, f := range original.code() {
		if now := p.functions[f.name]; now == nil || p.source(now.decl) != original.source(f.decl) {
			changed = append(changed, f.name)
		}
	}
	require.NotEmpty(t, changed)
	runs = slices.DeleteFunc(slices.Clone(runs), func(r *run) bool {
		return !slices.ContainsFunc(changed, func(name string) bool { return r.touched[name] })
	})
	cost := func(r *run) int {
		if slices.ContainsFunc(changed, func(name string) bool { return r.executed[name] }) {
			return len(r.part(safety))
		}
		return 1000 + len(r.part(safety))
	}
	slices.SortStableFunc(runs, func(a, b *run) int { return cmp.Compare(cost(a), cost(b)) })
	return runs
}

func loadMutants(t *testing.T, dir string) []mutant.Mutant {
	list, err := mutant.Load(os.DirFS(root), dir)
	require.NoError(t, err)
	return list
}

// sampleOf returns the mutants with the given IDs.
func sampleOf(t *testing.T, list []mutant.Mutant, ids ...string) []mutant.Mutant {
	list = slices.DeleteFunc(list, func(m mutant.Mutant) bool { return !slices.Contains(ids, m.ID) })
	require.Len(t, list, len(ids))
	return list
}

// These bugs take effect only at sizes that no run reaches. Each must have a counterexample.
func TestMutantsAtLargeSizes(t *testing.T) {
	testenv.Need(t, testenv.Release)
	for _, m := range loadMutants(t, "checker/internal/codeproof/testdata/mutants") {
		t.Run(m.ID, func(t *testing.T) {
			v := judge(t, m)
			require.NoError(t, v.refused)
			require.NotNil(t, v.failed)
			text, _, err := v.checker.program.explain(t.Context(), v.checker.z3, v.run, v.failed)
			require.NoError(t, err)
			require.Regexp(t, `counterexample, (from a state|but cannot confirm)`, text)
			t.Log(text)
		})
	}
}

// These bugs panic, hide behind an assumption, or are in the server. The header "message" has a
// part of the rule that must fail.
func TestMutantsThatAreUnsafe(t *testing.T) {
	testenv.Need(t, testenv.Release)
	for _, m := range loadMutants(t, "checker/internal/codeproof/testdata/unsafe") {
		t.Run(m.ID, func(t *testing.T) {
			v := judge(t, m)
			require.NoError(t, v.refused)
			require.NotNil(t, v.failed)
			require.Contains(t, v.failed.rule, m.Header["message"])
		})
	}
}

// A refactoring is accepted, or else gets the advice in its header "message", and no verdict.
func TestMutantsThatAreHarmless(t *testing.T) {
	testenv.Need(t, testenv.CI)
	list := loadMutants(t, "checker/internal/codeproof/testdata/harmless")
	if !testenv.AtLeast(testenv.Release) {
		list = sampleOf(t, list, "make", "search-loop") // one is accepted, and one gets advice
	}
	for _, m := range list {
		t.Run(m.ID, func(t *testing.T) {
			switch v, advice := judgeParts(t, m, parts...), m.Header["message"]; {
			case v.failed != nil:
				require.NotEmpty(t, advice, "%s: %s", v.run.name(), v.failed.rule)
				require.Contains(t, strings.Join(v.checker.program.gaps(v.run, v.failed), "\n"), advice)
			case advice != "":
				require.ErrorContains(t, v.refused, advice)
			default:
				require.NoError(t, v.refused)
			}
		})
	}
}

// provedSafe lists the bugs of the zoo that the proof accepts, with the reason.
var provedSafe = map[string]string{
	"leads-without-vote": "the rule matters only for votes of releases whose disks shared ballots",
}

func TestMutantsOfZoo(t *testing.T) {
	testenv.Need(t, testenv.Release)
	list := slices.DeleteFunc(loadMutants(t, "fuzz/zoo/bugs"), func(m mutant.Mutant) bool {
		return !slices.ContainsFunc([]string{"safety", "freshness", "exactly-once", "durability", "responses"},
			func(kind string) bool { return strings.HasPrefix(m.Header["breaks"], kind) })
	})
	for i, m := range list {
		if i%*zoo == 0 {
			t.Run(m.ID, func(t *testing.T) { requireRejected(t, m) })
		}
	}
}

// stallsOfZoo has a part of the rule of progress that each of these bugs of liveness must fail.
var stallsOfZoo = map[string]string{
	"C":                 "keep its promises, proposals and votes",
	"L1":                "run a Commander for each proposal",
	"L4":                "start with the decision that was requested",
	"L5":                "give each command a slot",
	"L6":                "propose for each vacant slot",
	"L7":                "periodic timer",
	"L10":               "respond once its command is executed",
	"accept-once":       "timer pending",
	"accept-strict":     "send the response to each request",
	"alpha-waits":       "timer pending",
	"ballot-not-raised": "yield to a higher ballot",
	"catch-up-skips":    "start with the decision that was requested",
	"deaf-leader":       "yield to a higher ballot",
	"noop-loop":         "A loop must end",
	"prepare-strict":    "send the response to each request",
	"read-hangs":        "wait for the slots that others report",
	"read-recedes":      "must not recede",
	"stall":             "execute all the decisions that it can",
	"starved":           "give each command a slot",
}

func TestMutantsOfZooThatStall(t *testing.T) {
	testenv.Need(t, testenv.Release)
	list := slices.DeleteFunc(loadMutants(t, "fuzz/zoo/bugs"),
		func(m mutant.Mutant) bool { return stallsOfZoo[m.ID] == "" })
	require.Len(t, list, len(stallsOfZoo))
	for i, m := range list {
		if i%*zoo == 0 {
			t.Run(m.ID, func(t *testing.T) { requireStalls(t, m, stallsOfZoo[m.ID]) })
		}
	}
}

func requireStalls(t *testing.T, m mutant.Mutant, rule string) {
	v := judgeParts(t, m, progress)
	require.NoError(t, v.refused)
	require.NotNil(t, v.failed)
	require.Contains(t, v.failed.rule, rule, v.run.name())
}

// If these changes are made alike in the specification, the Go model and the code, then only the
// proof detects the wrong rule.
func TestMutantsOfSharedRules(t *testing.T) {
	testenv.Need(t, testenv.Release)
	for _, m := range loadMutants(t, "checker/internal/codeproof/testdata/shared") {
		t.Run(m.ID, func(t *testing.T) { requireRejected(t, m) })
	}
}

// requireRejected requires that a mutant fails a theorem or changes trusted code.
func requireRejected(t *testing.T, m mutant.Mutant) {
	switch v := judge(t, m); {
	case provedSafe[m.ID] != "":
		require.NoError(t, v.refused)
		require.Nil(t, v.failed)
	case v.refused != nil:
		require.ErrorContains(t, v.refused, "trusted code has changed")
		t.Log("refused")
	default:
		require.NotNil(t, v.failed)
		t.Logf("%s: %s", v.run.name(), v.failed.rule)
	}
}

// The core's variable first rises with decisions too, so no field of the code has its value.
func TestFailedGuardShowsItsOperands(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedZ3(t)
	const file, right = Protocol + "/read.go", "max(a.First, a.Accepted.Last()+1)"
	data, err := os.ReadFile(root + "/" + file)
	require.NoError(t, err)
	require.Contains(t, string(data), right)
	edited := map[string]string{file: strings.Replace(string(data), right, "a.First", 1)}

	var out bytes.Buffer
	Check(t.Context(), &out, Options{Root: root, Only: []string{"Receive"}, edited: edited})
	operands := regexp.MustCompile(`requires \(not \(before s \(first n\)\)\)\n(?s:.*)    s = (\d)\n` +
		`    \(first n\) = (\d) \(the Acceptor has discarded`).FindStringSubmatch(out.String())
	require.NotNil(t, operands, "%s", &out)
	require.Less(t, operands[1], operands[2])
}

// The README and the manual invite their readers to delete these lines.
func TestMutantsAreExplained(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedZ3(t)
	const (
		file     = Protocol + "/acceptor.go"
		remember = "\t\ta.BallotNum = m.BallotNum\n"
		write    = "\t\tout.Write(Promised{BallotNum: m.BallotNum})\n"
	)
	data, err := os.ReadFile(root + "/" + file)
	require.NoError(t, err)
	for kept, want := range map[string]string{
		remember: "must write its promise to disk before it sends Promise",
		write:    `(?s)BallotNum must be the promise on disk.*later, the promise on disk = \(\d+,N\d+\)`,
	} {
		edited := map[string]string{file: strings.Replace(string(data), remember+write, kept, 1)}
		var out bytes.Buffer
		outcome := Check(t.Context(), &out, Options{Root: root, Only: []string{"Receive"}, edited: edited})
		require.Equal(t, coreproof.Violation, outcome, "%s", &out)
		require.Regexp(t, `FAIL impl/paxos/acceptor.go:\d+: in Acceptor.HandlePrepare`, out.String())
		require.Regexp(t, `Message = \{BallotNum:\(\d,N\d\) Slot:\d\}`, out.String())
		require.Regexp(t, want, out.String())
		require.Contains(t, out.String(), "A harmless edit can fail too")
	}
}
