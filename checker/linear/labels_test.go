package linear

import (
	"fmt"
	"html"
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

func TestPageAndReportCutBetweenCharacters(t *testing.T) {
	for _, character := range []string{"語", "я", "🎉"} {
		old, latest := `"1`+strings.Repeat(character, 50)+`"`, `"2`+strings.Repeat(character, 50)+`"`
		labels, _ := requireSameWords(t,
			inSequence("register", "0", "write "+old+" -> ok", "write "+latest+" -> ok", "read -> "+old))
		assert.Contains(t, labels, `write "2`+strings.Repeat(character, 6)+"… -> ok")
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
