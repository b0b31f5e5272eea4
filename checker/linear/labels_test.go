package linear

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// requireSameWords checks that the page of a violation writes its operations and its headline as
// the report does. It returns the labels of the drawn operations, and the page's text.
func requireSameWords(t *testing.T, h *History) (labels []string, page string) {
	t.Helper()
	report := check(t, h, Options{})
	require.Equal(t, Violation, report.Verdict)
	page, terminal := draw(t, h), report.String()
	require.True(t, utf8.ValidString(terminal))
	require.False(t, strings.Contains(terminal, `\x`) || strings.Contains(page, `\ufffd`), "a character is cut")

	for _, part := range drawingData(t, page).Partitions {
		for _, o := range part.History {
			require.Contains(t, terminal, " "+o.Description+"\n")
			labels = append(labels, o.Description)
		}
	}
	page = html.UnescapeString(page)
	_, want, _ := strings.Cut(terminal, "\n  expected    ")
	want, _, _ = strings.Cut(want, "\n")
	want, _, _ = strings.Cut(want, ", from the state")
	require.True(t, strings.Contains(page, "; expected "+want+"."), "the headline does not expect %s", want)
	return labels, page
}

func TestReadOfASetIsDrawnAsAPartOfItsResponse(t *testing.T) {
	for _, size := range []int{10, 200} {
		var operations, elements []string
		for i := 100; i < 100+size; i++ {
			operations, elements = append(operations, fmt.Sprint("insert ", i, " -> ok")), append(elements, fmt.Sprint(i))
		}
		read := "read -> [" + strings.Join(slices.Delete(elements, 7, 8), " ") + "]"
		labels, page := requireSameWords(t, inSequence("set", "[]", append(operations, read)...))
		assert.Equal(t, []string{"insert 107 -> ok", fmt.Sprintf("read -> [… %d in all] without [107]", size-1)}, labels)
		assert.True(t, strings.Contains(page, elementsNote))
		assert.True(t, strings.Contains(page, " 106 108 "), "the tooltip lacks the whole response")
	}
}

func TestStepOfADrainIsDrawnWithItsOwnInput(t *testing.T) {
	var operations []string
	for i := range 30 {
		operations = append(operations, fmt.Sprint("enqueue ", i, " -> ok"))
	}
	operations = append(operations, "dequeue step 0 of drain-1 -> 29")
	labels, _ := requireSameWords(t, inSequence("queue", "[]", operations...))
	assert.Subset(t, operations, labels)
}

func staleRead(t *testing.T, old, latest string) (labels []string, page string) {
	t.Helper()
	return requireSameWords(t,
		inSequence("register", "0", "write "+old+" -> ok", "write "+latest+" -> ok", "read -> "+old))
}

func TestPageAndReportCutBetweenCharacters(t *testing.T) {
	for _, character := range []string{"語", "я", "🎉", "ｷﾞ", "\u1112\u1161\u11ab", `👨\u200d👩\u200d👧`} {
		labels, _ := staleRead(t, `"1`+strings.Repeat(character, 50)+`"`, `"2`+strings.Repeat(character, 50)+`"`)
		shown := strings.ReplaceAll(character, `\u200d`, "\u200d") // An emoji is joined again.
		assert.Equal(t, `write "2…" -> ok`, strings.ReplaceAll(labels[1], shown, ""))
	}
}

func TestValuesThatLookAlikeShowTheirDifference(t *testing.T) {
	words := strings.Repeat("déjà vu ", 30)
	for _, form := range []string{`"%s"`, `[1 "%s"]`, `{name "%s"}`, `"` + words + "%s " + words + `"`} {
		labels, page := staleRead(t, fmt.Sprintf(form, "cafe\u0301"), fmt.Sprintf(form, "caf\u00e9"))
		for i, want := range []string{`cafe\u0301`, `caf\u00e9`, `cafe\u0301`} {
			assert.Contains(t, labels[i], want)
			assert.Equal(t, 1, strings.Count(labels[i], `\`), "the other accents stay: %s", labels[i])
		}
		assert.False(t, strings.Contains(page, "caf\u00e9"), "a tooltip or a state hides the difference")
	}
	labels, _ := staleRead(t, `"café"`, `"cafè"`)
	assert.Equal(t, []string{`write "café" -> ok`, `write "cafè" -> ok`, `read -> "café"`}, labels)
}

func TestHeadlineHasAllListedAlternatives(t *testing.T) {
	bad := &Counterexample{Rule: RuleOrder, Operation: &Operation{Input: "read"}, Found: "old", machine: "register"}
	for i := range 7 {
		bad.Responses = append(bad.Responses, fmt.Sprint(strings.Repeat("word ", 40), "version ", i))
	}
	report := &Report{Verdict: Violation, Counterexample: bad}
	headline := banner{Report: report, short: report.shortener()}.Wrong()
	assert.Regexp(t, `expected (word [^,]*version \d(, | or )){5}one of 2 others\.$`, headline)
	assert.Less(t, len(headline), 3*bannerLength)
}

func TestPageIsTitledWithItsHistory(t *testing.T) {
	h := inSequence("register", "0", "write 1 -> ok", "read -> 0")
	h.Name = "run.ndjson"
	assert.Equal(t, []string{"<title>run.ndjson: FAILED Linearizability</title>"},
		regexp.MustCompile(`<title>.*`).FindAllString(draw(t, h), -1))
}

func TestLongValuesShowTheirDifference(t *testing.T) {
	words := strings.Repeat("lorem ipsum ", 120)
	for _, form := range []string{`"%s` + words + `"`, `"` + words + `%s"`, `"` + words + "%s " + words + `"`,
		`{a "` + words + `" b %s c 1}`, "[" + words + "%s]", `[1 "` + words + `%s"]`} {
		labels, page := staleRead(t, fmt.Sprintf(form, "OLD"), fmt.Sprintf(form, "NEW"))
		require.Len(t, labels, 3)
		old := strings.TrimPrefix(labels[2], "read -> ")
		latest := strings.Replace(old, "OLD", "NEW", 1)
		assert.Contains(t, old, "OLD")
		assert.Less(t, len(old), 70)
		assert.Equal(t, []string{"write " + old + " -> ok", "write " + latest + " -> ok"}, labels[:2])
		assert.True(t, strings.Contains(page, "got "+old+" for “read”; expected "+latest+"."), old)
	}
}

func TestLongListsOfTwoReadsDoNotLookEqual(t *testing.T) {
	start := "[" + strings.Repeat("100 ", 30)
	short := newShortener("register", []Operation{{Output: start + "1 2]"}, {Output: start + "2 1]"}}, nil, nil)
	assert.Contains(t, short.describeOutput(start+"1 2]"), "1 2]")
	assert.Contains(t, short.describeOutput(start+"2 1]"), "2 1]")
}

func TestDamagedListShowsItsDifferenceFromTheWrittenOne(t *testing.T) {
	list := func(item string) string {
		return "[" + strings.Repeat("100 ", 30) + item + strings.Repeat(" 100", 30) + "]"
	}
	labels, _ := requireSameWords(t, inSequence("register", "0", "write "+list("7")+" -> ok", "read -> "+list("8")))
	require.Len(t, labels, 2)
	assert.Contains(t, labels[0], " 7 ")
	assert.Contains(t, labels[1], " 8 ")
}

func TestLongKeyStaysWhole(t *testing.T) {
	const key = `"tenant/7f3c9a1e-2b44-4c1d-9e55-0a6b8d2f1c77/users"`
	h := inSequence("store", "nil", "write "+key+" 1 -> ok", "write "+key+" 2 -> ok", "read "+key+" -> 1")
	labels, page := requireSameWords(t, h)
	assert.Equal(t, "read "+key+" -> 1", labels[2])
	assert.True(t, strings.Contains(page, "for “read "+key+"”"))

	report := check(t, h, Options{})
	report.Machine = "register" // as for a file of registers with keys
	assert.Equal(t, 4, strings.Count(report.String(), key))
}

func TestPageHasTheCycleOfTransactions(t *testing.T) {
	value := func(end string) string { return `"` + strings.Repeat("lorem ipsum ", 200) + end + `"` }
	h := inSequence("transactions", "nil", "[w x "+value("OLD")+"] -> ok", "[w x "+value("NEW")+"] -> ok",
		"[r x] -> "+value("OLD"))
	report := check(t, h, Options{})
	assert.Less(t, len(report.String()), 2000)
	assert.Regexp(t, `it read "lorem .*….* OLD" from key x, which the next overwrote`, report.Smallest.String())
	assert.True(t, strings.Contains(html.UnescapeString(draw(t, h)), report.Smallest.String()))
}

func TestPageStatesNoFalseState(t *testing.T) {
	h := inSequence("store", "nil [a 7]", "write b 1 -> ok", "write b 2 -> ok", "write b 3 -> ok", "read b -> 2")
	assert.Contains(t, check(t, h, Options{}).String(), "checked from the initial state nil:")
	assert.True(t, strings.Contains(draw(t, h), "checked by itself, from the initial state: <code>b=nil</code>"))

	// No addition can be left out, so the part begins at a later state.
	additions := slices.Repeat([]string{"add 1 -> ok"}, 30)
	h = inSequence("register", "0", append(additions, "cas 30 5 -> ok", "read -> 30")...)
	assert.Regexp(t, `checked as if it began in the state [1-9]`, check(t, h, Options{}).String())
	assert.True(t, strings.Contains(draw(t, h), "checked by itself, as if it began in the state: <code>"))

	h = script(t, "kv 1", "call 1 1 put a 1\ndecided 1 1 1 put a 1\nreturn 1 1 1 ok 1")
	assert.True(t, strings.Contains(draw(t, h), "State before slot 1: <code>(empty)</code>"))
}

func TestTooltipHasMoreOfAValue(t *testing.T) {
	value := func(end string) string { return `"` + strings.Repeat("lorem ipsum ", 240) + end + `"` }
	h := inSequence("register", "0", "write "+value("OLD")+" -> ok", "write "+value("NEW")+" -> ok",
		"read -> "+value("OLD"))
	drawn := drawingData(t, draw(t, h)).Partitions[0].History
	for i, want := range []string{`OLD" -> ok`, `NEW" -> ok`, `read -> "lorem`} {
		assert.Contains(t, html.UnescapeString(drawn[i].Metadata), want)
		assert.InDelta(t, tooltipLength, len(drawn[i].Metadata), 150)
	}
}

func TestTooltipCitesTheFile(t *testing.T) {
	h := inSequence("register", "0", "write 1 -> ok", "read -> 0")
	h.Name = "run.ndjson"
	assert.Contains(t, drawingData(t, draw(t, h)).Partitions[0].History[1].Metadata,
		"\ncalled at run.ndjson:4\nanswered at run.ndjson:5")
}

func TestOneOf(t *testing.T) {
	assert.Equal(t, "1, 2, 3, 4, 5 or one other", oneOf(strings.Fields("1 2 3 4 5 6")))
	assert.Equal(t, "1, 2, 3, 4, 5 or one of 2 others", oneOf(strings.Fields("1 2 3 4 5 6 7")))
	assert.Equal(t, "[1…], [2…] or one of 2 others", oneOf(strings.Fields("[1…] [2…] [2…] [2…]")))
}
