package histories

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

func TestIgnoredPartsPreventAVerdict(t *testing.T) {
	pair := func(invoke, ok string) string {
		return "{:process 0 :type :invoke " + invoke + "}\n{:process 0 :type :ok " + ok + "}\n"
	}
	write := pair(":f :write :value 1", ":f :write")
	read := pair(":f :read", ":f :read :value 1")
	for _, test := range []struct{ text, ignored string }{
		{pair(":f :write :value 1 :index 0 :time 5 :node n1 :extra nil", ":f :write :error nil"), ""},
		{write + "{:process 1 :type :invoke :f :read}{:process 1 :type :info :f :read :retries 3}" + read, ""},
		{write + "{:process :nemesis :type :info :f :kill :targets [n1]}", ""},
		{write + pair(":f :read :value 1", ":f :read :value 1"), ""},
		{write + pair(":f :read :linearizable? false", ":f :read :value 1"), "f:3: the field :linearizable?"},
		{write + "{:process 1 :type :invoke :f :read}{:process 1 :type :fail :f :read :maybe true}",
			"f:3: the field :maybe"},
		{`{"process":0,"type":"invoke","f":"read","stale":true}{"process":0,"type":"ok","f":"read"}`,
			"f:1: the field stale"},
		{pair(":f :write :value 1", ":f :write :error :not-leader"), "f:2: the error of an operation that is ok"},
		{"0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\t:not-leader\n", "f:2: the text after the value of an operation"},
		{write + pair(":f :read", ":f :read :key y :value 1"), "f:4: a key that only the response names"},
		{write + "{:process 1 :type :invoke :f :write}{:process 1 :type :info :f :write :value 2}",
			"f:3: a written value that only the completion names"},
		{write + pair(":f :read :value y", ":f :read :value 1"), "f:3: the argument of read"},
		{pair(":f :delete :key x :value 2", ":f :delete"), "f:1: the argument of delete"},
		{pair(":f :acquire :value lock-1", ":f :acquire"), "f:1: the argument of acquire"},
		{pair(":f :txn :value [[:r x 7]]", ":f :txn :value [[:r x nil]]"), "f:1: the argument of txn"},
		{pair(":f :read", ":f :read :value {a 5}") +
			pair(":f :transfer :value {:from a :to b :amount 1 :fee 1}", ":f :transfer"),
			"f:3: the field :fee of a transfer"},
		{write + `{:process "c1" :type :invoke :f :kill}`, "f:3: the operations of process :c1, which is not a client"},
	} {
		report := checkText(t, test.text, Options{})
		if test.ignored == "" {
			require.True(t, report.Passed(), report)
			continue
		}
		where, what, _ := strings.Cut(test.ignored, " ")
		require.Equal(t, linear.Unknown, report.Verdict, test.text)
		require.Contains(t, report.Reason, where+" the checker does not understand "+what+", which may")
		report = checkText(t, test.text, Options{Partial: true})
		require.True(t, report.Passed(), report)
		require.Contains(t, report.Notes, "ignored: "+what)
	}

	stale := write + pair(":f :read :serializable true", ":f :read :value nil")
	report := checkText(t, stale, Options{})
	require.Equal(t, linear.Unknown, report.Verdict, "the field may explain the violation")
	require.Contains(t, report.String(), "--ignore serializable\nthis may be a violation:\nf:4: no order explains")
	require.Equal(t, linear.Unknown, checkText(t, stale, Options{Ignore: "host"}).Verdict)
	require.Equal(t, linear.Violation, checkText(t, stale, Options{Ignore: "host, :serializable"}).Verdict)
	require.Equal(t, linear.Violation, checkText(t, stale, Options{Partial: true}).Verdict)
}

func TestKeyOnlyInResponse(t *testing.T) {
	for _, test := range []struct {
		read, model string
		want        linear.Verdict
	}{
		{"[1 10]", "", linear.Unknown}, {"[1 10]", "kv", linear.Linearizable}, {"[1 10]", "register", linear.Violation},
		{"[1 20]", "", linear.Violation}, {"[1 20]", "kv", linear.Violation}, {"[2 20]", "", linear.Linearizable},
	} {
		var s script
		s.do(0, "write", "[1 10]", "ok", "nil")
		s.do(0, "write", "[2 20]", "ok", "nil")
		s.do(1, "read", "nil", "info", "nil")
		s.do(0, "read", "nil", "ok", test.read)
		report := checkText(t, s.String(), Options{Model: test.model})
		require.Equal(t, test.want, report.Verdict, "%v: %v", test, report)
		require.Equal(t, test.want == linear.Unknown, strings.Contains(report.Reason, "pass --model kv"))
	}
}

// The memory that the reader reserves must cover what a history occupies while it is checked, twice
// over for the garbage collector.
func TestMemoryEstimate(t *testing.T) {
	live := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	for name, operation := range map[string]func(s *script, i int){
		"short lines": func(s *script, i int) { s.do(0, "write", "1", "ok", "") },
		"many keys": func(s *script, i int) {
			s.do(i, "get", fmt.Sprintf("[%d nil]", i), "ok", fmt.Sprintf("[%d nil]", i))
		},
		"long lists": func(s *script, i int) { s.do(0, "write", "["+strings.Repeat("1 ", 50)+"]", "ok", "") },
	} {
		var s script
		for i := range 2000 {
			operation(&s, i)
		}
		before := live()
		r := newReader("f", strings.Clone(s.String()), new(intake))
		p := r.pair(r.lines)
		file := p.history(Options{})
		operations := file.History.Operations()
		require.Less(t, 2*(live()-before), r.memory, name)
		runtime.KeepAlive([]any{p, file, operations, &s})
	}
}

func TestHistoryThatNeedsTooMuchMemoryIsRejected(t *testing.T) {
	var s script
	for range 10 {
		s.do(0, "write", "1", "ok", "1")
	}
	r := newReader("f", s.String(), &intake{memory: maxMemory - 10*memoryPerEvent})
	err := catch(func() { r.pair(r.lines) })
	require.EqualError(t, err, "f:9: the history would need more than the limit of 8 GiB of memory: split it by key")
}
