package linear

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func check(t *testing.T, h *History, options Options) *Report {
	t.Helper()
	require.NoError(t, Validate(h))
	report, err := Check(h, options)
	require.NoError(t, err)
	require.Empty(t, report.Disagreement, "%v", report)
	return report
}

// checkerVerdicts lists a report's verdicts as "CHECKER/SCOPE: VERDICT".
func checkerVerdicts(r *Report) []string {
	var all []string
	for _, j := range r.Judgements {
		all = append(all, j.Judge+"/"+j.Scope+": "+j.Verdict.String())
	}
	return all
}

// corruptRead makes a read in the middle of a history return a value that was never written.
func corruptRead(h *History) *History {
	for i := len(h.Events) / 2; ; i++ {
		if e := &h.Events[i]; e.Kind == Return && strings.HasPrefix(e.Output, "ok ") &&
			!strings.Contains(e.Output[3:], " ") {
			e.Output = "ok 987654321"
			return h
		}
	}
}

func TestPorcupineSeesWholeHistory(t *testing.T) {
	const confirmed = "confirmed the slots' order, after its own search gave up"
	random := rand.New(rand.NewPCG(9, 9))
	options := Options{Timeout: 300 * time.Millisecond}
	for _, test := range []struct {
		machine              string
		calls, clients, keys int
		comment              string
	}{
		{"kv", 6, 3, 2, "found an order"},
		{"bank", 300, 4, 5, "found an order"},
		{"bank", 6000, 4, 5, "found an order"},
		{"bank", 500, 60, 30, confirmed},
		{"kv", 20_000, 20, 100, "found an order"},
		{"kv", 6000, 50, 1, confirmed},
	} {
		t.Run(fmt.Sprint(test.machine, test.calls, test.clients), func(t *testing.T) {
			h := generate(random, test.machine, test.calls, test.clients, test.keys, true)
			report := check(t, h, options)
			require.True(t, report.Passed(), "%v", report)
			require.Contains(t, checkerVerdicts(report), "porcupine/whole history: linearizable")
			require.Equal(t, test.comment, report.Porcupine().Comment)
			for i := range report.Judgements { // Only the display may depend on these texts.
				j := &report.Judgements[i]
				j.Judge, j.Scope, j.Comment = "", "", ""
			}
			found, onlyConfirmed := report.OrderedByPorcupine()
			require.Equal(t, report.Operations, found+onlyConfirmed)
			require.Equal(t, test.comment == confirmed, found == 0)

			options := Options{Timeout: 30 * time.Millisecond} // A search for no order uses up its budget.
			report = check(t, corruptRead(h), options)
			require.Equal(t, Violation, report.Verdict, "%v", report)
			require.Equal(t, RuleOutput, report.Counterexample.Rule)
			require.Equal(t, `"ok 987654321"`, report.Counterexample.Found)

			// A certificate that passes everything does not sway Porcupine.
			alone := newReport(parse(h))
			alone.checkWhole(parse(h), options.withDefaults(), Linearizable)
			require.Equal(t, Violation, alone.Porcupine().Verdict)
		})
	}
}

func TestPorcupineConfirmsReadsThatBypassTheLog(t *testing.T) {
	for read, want := range map[string]bool{"2 ok 1": true, "2 ok 2": false, "1 refused unknown-key a": false} {
		h := script(t, "kv 1", `
call 1 1 put a 1
decided 1 1 1 put a 1
return 1 1 1 ok 1
call 1 2 put a 2
decided 2 1 2 put a 2
call 2 1 get a
read 2 1 `+read)
		require.Equal(t, want, parse(h).confirm(), read)
	}
}

func TestCrossCheckSaysWhatPorcupineLeftOut(t *testing.T) {
	for calls, want := range map[int]string{300: "^no order exists$", 12_000: `^gave up, and left out 8\d{3} of`} {
		h := responsesOnly(generate(rand.New(rand.NewPCG(1, 1)), "bank", calls, 3, 5, false))
		require.Equal(t, Linearizable, check(t, h, Options{CrossCheck: true}).Porcupine().Verdict)

		report := check(t, corruptRead(h), Options{CrossCheck: true})
		require.Equal(t, Violation, report.Verdict)
		require.Regexp(t, want, report.Porcupine().Comment)
	}
}

func TestReportFormat(t *testing.T) {
	h := script(t, "kv 1", `
call 1 1 put a 1
decided 1 1 1 put a 1
return 1 1 1 ok 1
call 2 1 get a
decided 2 2 1 get a
return 2 1 2 refused unknown-key a`)
	h.Name = "run.ndjson"
	text := check(t, h, Options{}).String()
	text = regexp.MustCompile(`[0-9.]+(µs|ms|s) `).ReplaceAllString(text, "TIME ")
	text = regexp.MustCompile(` +`).ReplaceAllString(text, " ")
	require.Equal(t, `VIOLATION: no order of the operations explains every response
run.ndjson:7: rule "output" is broken in slot 2
 operation client 2 seq 1 "get a" -> "refused unknown-key a" (slot 2)
 expected "ok 1"
 found "refused unknown-key a"
run.ndjson: kv, 0 nodes, seed 7
2 operations of 2 clients, 2 answered, up to 1 of them open at once; 2 decided slots
 certificate whole history 2 operations TIME violation rule output is broken in slot 2
 porcupine whole history 2 operations TIME violation no order exists
 brute force whole history 2 operations TIME violation tried every order`, text)
}

func TestNoResponsesIsUnknown(t *testing.T) {
	report := check(t, script(t, "kv 1", "call 1 1 get a\nnoop 1"), Options{})
	require.Equal(t, Unknown, report.Verdict)
	require.False(t, report.Passed())
}

// A search that gives up is Unknown. Thirty clients with pending transfers exhaust its budget.
func TestTimeoutIsUnknown(t *testing.T) {
	h := generate(rand.New(rand.NewPCG(4, 4)), "bank", 600, 30, 10, true)
	verdict := Porcupine(corruptRead(h), Options{Timeout: 50 * time.Millisecond, KeepPending: true})
	require.Equal(t, Unknown, verdict)
	h.Events = slices.DeleteFunc(h.Events, func(e Event) bool { return e.Kind == Decided })
	report := check(t, h, Options{Timeout: 50 * time.Millisecond, MaxWidth: 1000})
	require.NotEqual(t, Linearizable, report.Verdict, "%v", report)
}

// A contradiction between any two checkers must fail the check.
func TestDisagreementIsViolation(t *testing.T) {
	for _, test := range []struct{ certificate, whole, brute Verdict }{
		{Linearizable, Violation, Unknown},
		{Linearizable, Unknown, Violation},
		{Violation, Linearizable, Violation},
		{Violation, Violation, Linearizable},
	} {
		r := &Report{Answered: 1, Judgements: []Judgement{{checker: byPorcupine, Verdict: test.whole}}}
		r.decide(test.certificate, test.whole, test.brute)
		require.NotEmpty(t, r.Disagreement, test)
		require.False(t, r.Passed())
		require.Contains(t, r.Reason, "checkers disagree")
		require.Contains(t, r.String(), "DISAGREEMENT")
	}
	r := &Report{Answered: 1, Judgements: []Judgement{{checker: byPorcupine, Verdict: Linearizable}}}
	r.decide(Linearizable, Linearizable, Linearizable)
	require.True(t, r.Passed())
}

// The window around any slot starts from the replayed state, and contains the requested operation.
func TestAroundStartsFromTheReplayedState(t *testing.T) {
	for _, machine := range []string{"bank", "kv"} {
		h := generate(rand.New(rand.NewPCG(8, 8)), machine, 500, 4, 4, true)
		log := executedEntries(h.decidedLog())
		for i := 0; i < len(log); i += 7 {
			w := parse(h).around(log[i].number, 30, 10, nil)
			require.Equal(t, Linearizable, searchByKey(machine, w.initial, w.operations, 10*time.Minute, nil), "%v", w)
			require.Len(t, w.operations, min(i, 30)+min(len(log)-i, 10))
		}
		first := h.Operations()[0]
		require.Equal(t, first, parse(h).around(log[len(log)-1].number, 30, 10, &first).operations[0])
	}
}

func benchmarkHistory(machine string, calls int) *History {
	return generate(rand.New(rand.NewPCG(1, 1)), machine, calls, 10, 100, true)
}

func BenchmarkCertificate(b *testing.B) {
	for _, calls := range []int{10_000, 100_000, 1_000_000} {
		for _, machine := range []string{"bank", "kv"} {
			b.Run(fmt.Sprintf("%s/%d", machine, calls), func(b *testing.B) {
				h := benchmarkHistory(machine, calls)
				Certificate(h, Options{}) // This fills the signature cache.
				b.ReportAllocs()
				for b.Loop() {
					if verdict, bad := Certificate(h, Options{}); verdict != Linearizable {
						b.Fatal(bad)
					}
				}
			})
		}
	}
}

// BenchmarkResponses checks histories without slots.
func BenchmarkResponses(b *testing.B) {
	for _, size := range []struct {
		machine        string
		calls, clients int
	}{{"kv", 100_000, 10}, {"bank", 100_000, 3}, {"bank", 10_000, 10}} {
		b.Run(fmt.Sprintf("%s/%d clients/%d", size.machine, size.clients, size.calls), func(b *testing.B) {
			h := responsesOnly(generate(rand.New(rand.NewPCG(1, 1)), size.machine, size.calls, size.clients, 100, false))
			b.ReportAllocs()
			for b.Loop() {
				if report, err := Check(h, Options{Timeout: time.Minute}); err != nil ||
					!report.Passed() {
					b.Fatal(report, err)
				}
			}
		})
	}
}

func BenchmarkPorcupineByKey(b *testing.B) {
	for _, calls := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(calls), func(b *testing.B) {
			h := benchmarkHistory("kv", calls)
			for b.Loop() {
				if verdict := Porcupine(h, Options{}); verdict != Linearizable {
					b.Fatal(verdict)
				}
			}
		})
	}
}

func BenchmarkFile(b *testing.B) {
	h := benchmarkHistory("bank", 100_000)
	var file bytes.Buffer
	if err := Write(&file, h); err != nil {
		b.Fatal(err)
	}
	b.Run("write", func(b *testing.B) {
		b.SetBytes(int64(file.Len()))
		for b.Loop() {
			var again bytes.Buffer
			if err := Write(&again, h); err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("read", func(b *testing.B) {
		b.SetBytes(int64(file.Len()))
		for b.Loop() {
			if _, err := Read(bytes.NewReader(file.Bytes()), "f"); err != nil {
				b.Fatal(err)
			}
		}
	})
}
