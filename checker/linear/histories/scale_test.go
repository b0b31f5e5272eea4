package histories

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// A script builds a history in the line format.
type script struct{ strings.Builder }

func (s *script) line(process int, kind, f, value string) {
	fmt.Fprintf(s, "%d\t:%s\t:%s\t%s\n", process, kind, f, value)
}

// do adds an operation with its completion.
func (s *script) do(process int, f, value, kind, result string) {
	s.line(process, "invoke", f, value)
	s.line(process, kind, f, result)
}

// TestEasyHistoriesNeedLittleSearch allows only the first search, whose budget is linear in the
// length of the history.
func TestEasyHistoriesNeedLittleSearch(t *testing.T) {
	verdict := func(s *script, o Options) linear.Verdict {
		_, report := judgeText(t, s.String(), o, linear.Options{Timeout: 1})
		return report.Verdict
	}
	t.Run("concurrent writes that nobody reads", func(t *testing.T) {
		var s script
		for key := 1; key <= 1000; key++ {
			for _, kind := range []string{"invoke", "ok"} {
				s.line(1, kind, "txn", fmt.Sprintf("[[:r 0 nil] [:w %d 1]]", key))
				s.line(2, kind, "txn", fmt.Sprintf("[[:r 0 nil] [:w %d 2]]", key))
			}
		}
		require.Equal(t, linear.Linearizable, verdict(&s, Options{}))
		s.do(1, "txn", "[[:r 1000 nil]]", "ok", "[[:r 1000 nil]]")
		require.Equal(t, linear.Violation, verdict(&s, Options{}))
	})
	t.Run("timeouts that took effect", func(t *testing.T) {
		var s script
		for i := range 400 {
			s.do(i+1, "txn", fmt.Sprintf("[[:w 0 %d]]", i+1), "info", "nil")
			s.do(0, "txn", "[[:r 0 nil] [:r 1 nil]]", "ok", fmt.Sprintf("[[:r 0 %d] [:r 1 nil]]", i+1))
		}
		require.Equal(t, linear.Linearizable, verdict(&s, Options{}))
	})
	t.Run("increments that timed out", func(t *testing.T) {
		var s script
		for i := range 60 {
			s.do(0, "add", "2", "ok", "2")
			s.do(i+1, "add", fmt.Sprint(1+i%4), "info", "nil")
			s.do(0, "read", "nil", "ok", fmt.Sprint(2*i+2))
		}
		require.Equal(t, linear.Linearizable, verdict(&s, Options{}))
		s.do(0, "read", "nil", "ok", "119")
		require.Equal(t, linear.Violation, verdict(&s, Options{}))
	})
	t.Run("increments and decrements that timed out", func(t *testing.T) {
		var s script
		total := 0
		for i := range 100 {
			amount := (1 + i%5) * (1 - i%2*2)
			s.do(i+1, "add", fmt.Sprint(amount), "info", "nil")
			if i%3 == 0 {
				total += amount
			}
			s.do(0, "read", "nil", "ok", fmt.Sprint(total))
		}
		require.Equal(t, linear.Linearizable, verdict(&s, Options{}))
	})
	for _, model := range []string{"queue", "unordered-queue"} {
		t.Run("long drains of a "+model, func(t *testing.T) {
			for lost, want := range map[int]linear.Verdict{-1: linear.Linearizable, 999: linear.Violation} {
				var s script
				var drained [2][]string
				for i := range 1000 {
					s.do(0, "enqueue", fmt.Sprint(i), "ok", "nil")
					if i != lost {
						drained[i%2] = append(drained[i%2], fmt.Sprint(i))
					}
				}
				s.line(0, "invoke", "drain", "nil")
				s.do(1, "drain", "nil", "ok", fmt.Sprint(drained[1]))
				s.line(0, "ok", "drain", fmt.Sprint(drained[0]))
				require.Equal(t, want, verdict(&s, Options{Model: model}))
			}
		})
	}
}

func TestUnstatedAssumptionsNameTheirFlag(t *testing.T) {
	var failedZero, overdraft, lateRead, pairs script
	failedZero.do(0, "write", "0", "fail", "0")
	failedZero.do(0, "read", "nil", "ok", "0")
	overdraft.do(0, "read", "nil", "ok", "{a 1 b 1}")
	lateRead.do(0, "transfer", "{:from a :to b :amount 2}", "ok", "nil")
	lateRead.do(0, "read", "nil", "ok", "{a 1 b 3}")
	overdraft.WriteString(strings.Replace(lateRead.String(), "a 1", "a -1", 1))
	for flag, s := range map[string]*script{
		"--initial 0": &failedZero, "--model bank-with-debts": &overdraft, "--initial '{a 3 b 1}'": &lateRead,
	} {
		report := checkText(t, s.String(), Options{})
		require.Equal(t, linear.Unknown, report.Verdict, report)
		require.True(t, strings.HasSuffix(report.Reason, "pass "+flag), report.Reason)
	}

	pairs.do(0, "write", "[1 5]", "ok", "nil")
	pairs.do(0, "write", "[2 6]", "ok", "nil")
	pairs.do(0, "read", "[1 5]", "ok", "[1 5]")
	_, err := Parse("f", []byte(pairs.String()), Options{})
	require.ErrorContains(t, err, "use --model kv")
	require.True(t, checkText(t, pairs.String(), Options{Model: "kv"}).Passed())
}

func TestOversizedFileIsRejectedUnread(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history.edn")
	require.NoError(t, os.WriteFile(path, nil, 0o644))
	require.NoError(t, os.Truncate(path, maxFile+1))
	_, err := Read(path, Options{})
	require.ErrorContains(t, err, "file is larger than the limit of 512 MiB")
}

func TestReportEscapesControlCharacters(t *testing.T) {
	report := checkText(t, `{"format":"multipaxos-history","version":2,"machine":"register","initial":"0","seed":0}
{"event":"call","time":0,"client":1,"seq":1,"node":"","input":"read"}
{"event":"return","time":1,"client":1,"seq":1,"node":"","output":"\u001b[2J\nLINEARIZABLE"}
`, Options{})
	require.Equal(t, linear.Violation, report.Verdict)
	require.NotContains(t, report.String(), "\x1b")
	require.NotContains(t, report.String(), "\nLINEARIZABLE")
}

func TestDiscardBeforeClosingBracket(t *testing.T) {
	require.True(t, checkText(t, "{:process 0 :type :invoke :f :read #_ 2} #_ {} {:process 0 :type :ok :f :read}", Options{}).Passed())
}
