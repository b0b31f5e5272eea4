package histories

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/linear"
)

// jepsenText returns a text with a line for each event. A prefix makes it a log.
func jepsenText(prefix, events string) (text string) {
	for event := range strings.SplitSeq(events, ", ") {
		text += prefix + strings.Replace(event, " ", "\t", 3) + "\n"
	}
	return text
}

func TestCorrectTextThatIsCutPassesOrBlamesTheCut(t *testing.T) {
	for _, events := range []string{
		"0 :invoke :write 45, 0 :ok :write 45, 10 :invoke :read nil, 10 :ok :read 45",
		"0 :invoke :read nil, 0 :ok :read nil, 1 :invoke :read nil, 1 :ok :read nil",
		"0 :invoke :write :one, 0 :ok :write :one, 1 :invoke :read nil, 1 :ok :read :one",
		`0 :invoke :write "é", 0 :ok :write "é", 1 :invoke :read nil, 1 :ok :read "é"`,
		"0 :invoke :write 1, 0 :ok :write 1, 1 :invoke :cas [2 3], 1 :ok :cas false",
		"0 :invoke :write 1, 0 :ok :write 1, 1 :invoke :read nil, 1 :fail :read nil\t:timeout",
		"0 :invoke :write [1 2], 0 :ok :write [1 2], 1 :invoke :read [3 nil], 1 :ok :read [3 nil]",
		"0 :invoke :add 12, 0 :ok :add 12, 1 :invoke :add 10, 1 :ok :add 22",
		"0 :invoke :add 12, 0 :ok :add 12, 1 :invoke :read nil, 1 :ok :read #{12}",
		"0 :invoke :enqueue 12, 0 :ok :enqueue 12, 1 :invoke :dequeue nil, 1 :ok :dequeue 12",
		"0 :invoke :enqueue 12, 0 :ok :enqueue 12, 1 :invoke :drain nil, 1 :ok :drain [12]",
		"0 :invoke :txn [[:w 1 2]], 0 :ok :txn [[:w 1 2]], 1 :invoke :txn [[:r 1 nil]], 1 :ok :txn [[:r 1 2]]",
	} {
		for _, prefix := range []string{"", "INFO  jepsen.util - "} {
			text := jepsenText(prefix, events)
			lines := strings.SplitAfter(text, "\n")
			for end := len(lines[0] + lines[1]); end <= len(text); end++ {
				var report *linear.Report
				file, err := Parse("f", []byte(text[:end]), Options{Partial: true})
				if err == nil {
					report, err = file.Judge(linear.Options{})
				}
				if err != nil || !report.Passed() {
					assert.Contains(t, fmt.Sprint(report, err), "truncated", "%q", text[:end])
				}
			}
		}
	}
}

func TestMissingFinalNewlineAddsAnAssumptionAndKeepsTheVerdict(t *testing.T) {
	const written = "0 :invoke :write 4, 0 :ok :write 4, 1 :invoke :read, "
	for events, want := range map[string]linear.Verdict{
		written + "1 :ok :read 4":            linear.Linearizable,
		written + "1 :ok :read 45":           linear.Violation,
		written + "1 :ok :read":              linear.Violation,
		"0 :invoke :read, 0 :ok :read":       linear.Linearizable,
		"0 :invoke :acquire, 0 :ok :acquire": linear.Linearizable,
	} {
		text := jepsenText("", events)
		whole, typed := checkText(t, text, Options{}), checkText(t, strings.TrimSpace(text), Options{})
		assert.Equal(t, want, whole.Verdict, events)
		assert.Equal(t, want, typed.Verdict, events)
		assert.NotContains(t, whole.String(), "truncated")
		assert.Contains(t, typed.String(), "assuming that the file is not truncated")
	}
}

func TestLastValueThatBeginsAWrittenOneGetsNoVerdict(t *testing.T) {
	write := func(v string) string { return fmt.Sprintf("0 :invoke :write %s, 0 :ok :write %[1]s, ", v) }
	read := func(v string) string { return "1 :invoke :read nil, 1 :ok :read " + v }
	for events, want := range map[string]linear.Verdict{
		write("45") + read("4"):                                               linear.Unknown,
		write("45") + write("4") + read("4"):                                  linear.Unknown, // may hide a stale read
		write(":one") + read(":on"):                                           linear.Unknown,
		write("1") + "0 :invoke :cas [1 45], 0 :ok :cas [1 45], " + read("4"): linear.Unknown,

		write("45") + read("7") + ", " + read("4"):                          linear.Violation,
		write("1") + write("2") + read("1"):                                 linear.Violation,
		write("45") + read("4 "):                                            linear.Violation,
		write(`"45"`) + read(`"4"`):                                         linear.Violation,
		write("1") + "0 :invoke :write 45, 0 :fail :write 45, " + read("4"): linear.Violation,
		write("45") + read("45") + ", 0 :invoke :write 4, 0 :ok :write 4":   linear.Linearizable,
	} {
		for _, prefix := range []string{"", "INFO  jepsen.util - "} {
			text := jepsenText(prefix, events)
			assert.NotEqual(t, linear.Unknown, checkText(t, text, Options{}).Verdict, events)
			report := checkText(t, strings.TrimSuffix(text, "\n"), Options{})
			assert.Equal(t, want, report.Verdict, events)
			assert.Equal(t, want == linear.Unknown, strings.Contains(report.Reason, "add the newline"), events)
		}
	}
}

// The damage test in package command checks that a rewritten operation is never skipped. These
// messages must not be taken for one.
func TestMessagesOfRealLogsKeepTheVerdict(t *testing.T) {
	const prefix = "INFO  jepsen.util - "
	for _, message := range []string{
		"java.net.SocketException: reset\n\tat a.client$put.invoke(client.clj:12)\n\t... 3 more",
		prefix + "driver says l\x00o\x00s\x00t\x00 \xfc",
		"download  10%\rdownload 100%",
		"\x1b[31mERROR\x1b[0m 200 ok GET /health",
		"\x1b[31mProcess 7 crashed\x1b[0m on {:type :invoke, :f :write, :value 3, :process 7}",
		prefix + "{:stats {:count 4, :ok-count 4, :fail-count 0},\n :op {:process 3,\n  :type :ok,\n  :f :read}}",
		prefix + `sent {"body":{"type":"read_ok","value":1,"text":"a\tb"}} {:ok true}`,
	} {
		for read, want := range map[string]linear.Verdict{"1": linear.Linearizable, "7": linear.Violation} {
			text := jepsenText(prefix, "0 :invoke :write 1, 0 :ok :write 1") + message + "\n" +
				jepsenText(prefix, "1 :invoke :read nil, 1 :ok :read "+read)
			assert.Equal(t, want, checkText(t, text, Options{}).Verdict, "%q", message)
		}
	}
}
