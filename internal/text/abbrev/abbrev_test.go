package abbrev

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAbbreviateLongTokens(t *testing.T) {
	short := strings.Repeat("a", 59)
	assert.Equal(t, `"deposit 1 ab-_ab-_…" `+short, Tokens(`"deposit 1 `+strings.Repeat("ab-_", 15)+`" `+short))
}

func TestShowSpaces(t *testing.T) {
	for _, c := range []struct{ found, want, shown string }{
		{"ok 1 ", "ok 1", `"ok 1 " | "ok 1"`},
		{"ok 1", "ok  1", `"ok 1" | "ok  1"`},
		{"ok\u00a01", "ok 1", `"ok\u00a01" | "ok 1"`},
		{"a,b", "a, b", `"a,b" | "a, b"`},
		{"ok 2", "ok 1", `ok 2 | ok 1`},
		{`"a "`, `"a"`, `"a " | "a"`},
	} {
		found, want := ShowSpaces(c.found, c.want)
		assert.Equal(t, c.shown, found+" | "+want)
	}
}

func TestCutsLieBetweenCharacters(t *testing.T) {
	for _, c := range []string{"a", "я", "語", "🎉", "e\u0301", "👍🏽", "🇯🇵", "👩\u200d🔬", `\u3000`, `\xff`, `\\`, `\"`,
		"ｷﾞ", "\u1112\u1161\u11ab", `👩\u200d🔬`} {
		text := strings.Repeat(c, 40)
		for length := 20; length < 30; length++ {
			short := Truncate(text, length)
			assert.Equal(t, strings.Repeat(c, (length-1)/utf8.RuneCountInString(c))+"…", short)

			a, b := Contrast(text+"1", text+"2", length)
			assert.Equal(t, "…1 …2", strings.ReplaceAll(a+" "+b, c, ""))

			short = Distinct([]string{text + "1", text + "2"}, length)[text+"1"]
			assert.Equal(t, "…1", strings.ReplaceAll(short, c, ""))
		}
		assert.Equal(t, text, Truncate(text, utf8.RuneCountInString(text)))
	}
}

func TestDistinctShowsEachDifference(t *testing.T) {
	order := func(city, status string) string {
		return "{address Hauptstrasse city " + city + " email alice@example.com name Alice status " + status + " zip 1}"
	}
	texts := []string{order("Bonn", "open"), order("Bonn", "paid"), order("Kiel", "open"), "short"}
	assert.Equal(t, map[string]string{
		texts[0]: "{address…city Bonn …status open …}",
		texts[1]: "{address…city Bonn …status paid …}",
		texts[2]: "{address…city Kiel …status open …}",
	}, Distinct(texts, 30))

	zeros := strings.Repeat("0", 100)
	assert.Equal(t, map[string]string{zeros: "0000000000…0000000000(#1)", zeros + "0": "0000000000…0(#2)"},
		Distinct([]string{zeros + "0", zeros}, 8))

	accents := "e" + strings.Repeat("\u0301", 5000)
	assert.Less(t, len(Distinct([]string{accents}, 8)[accents]), 10*maxCharacter)
}

// The fields have different lengths, so the same places are at different offsets.
func TestDistinctCutsVersionsAtTheSamePlaces(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	field := regexp.MustCompile(`\d+|Bonn|Köln|Amsterdam|open|shipped`)
	for range 100 {
		var texts []string
		for range 2 + random.IntN(7) {
			texts = append(texts, fmt.Sprintf(`{address {city %s street "Main Street"} balance %d `+
				`name "Alice Example" revision %d status %s tags [gold newsletter]}`,
				[]string{"Bonn", "Köln", "Amsterdam"}[random.IntN(3)],
				8+random.IntN(4), 98+random.IntN(4), []string{"open", "shipped"}[random.IntN(2)]))
		}
		short, frames := Distinct(texts, 44), map[string]bool{}
		for _, form := range short {
			form, _, _ = strings.Cut(form, "(#")
			frames[field.ReplaceAllString(form, "_")] = true
		}
		require.Len(t, frames, 1, short)
		require.Len(t, slices.Compact(slices.Sorted(maps.Values(short))), len(short))
	}
}

func TestRevealerEscapesOnlyWhatLooksAlike(t *testing.T) {
	for _, c := range []struct{ a, b, shown string }{
		{"\"à la cafe\u0301\"", `"à la café"`, `"à la cafe\u0301" | "à la caf\u00e9"`},
		{"[1 \"p\u0430y\"]", `x="pay"`, `[1 "p\u0430y"] | x="pay"`},
		{"put a 1\u22122", "ok 1-2", `put a 1\u22122 | ok 1-2`},
		{"\u212b", "\u00c5", `\u212b | \u00c5`},
		{"\"❤\ufe0f\"", `"❤"`, `"\u2764\ufe0f" | "\u2764"`},
		{`"café"`, `"cafè"`, `"café" | "cafè"`},
		{"\"cafe\u0301\"", `"cafe"`, "\"cafe\u0301\" | \"cafe\""},
		{`"café"`, `"café"`, `"café" | "café"`},
		{`"чай с молоком"`, `"plan c"`, `"чай с молоком" | "plan c"`},
	} {
		reveal := Revealer(c.a, c.b)
		assert.Equal(t, c.shown, reveal(c.a)+" | "+reveal(c.b))
	}
	assert.Len(t, twins, len(originals))
}

func TestJoinEmoji(t *testing.T) {
	assert.Equal(t, "👩\u200d🔬 "+`a\u200db 👩\\u200d`, JoinEmoji(`👩\u200d🔬 a\u200db 👩\\u200d`))
}

func TestDistinctShowsTheDifferenceAfterATimestamp(t *testing.T) {
	words := strings.Repeat("lorem ipsum ", 20)
	old := "{at 10:00:01 bio " + words + "status open text " + words + "}"
	latest := strings.NewReplacer(":01", ":02", "open", "paid").Replace(old)
	short := Distinct([]string{old, latest}, 44)
	assert.Regexp(t, ":01 .*open", short[old])
	assert.Regexp(t, ":02 .*paid", short[latest])
}

func TestDistinctNumbersTextsThatDifferInRepetitions(t *testing.T) {
	for _, piece := range []string{"ab", "x 1 y ", "語誤"} {
		once, twice := strings.Repeat(piece, 100), strings.Repeat(piece, 101)
		short := Distinct([]string{once, twice}, 44)
		assert.Contains(t, short[once], "(#1)")
		assert.Contains(t, short[twice], "(#2)")
	}
}

func TestDistinctNeverMergesTexts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	alphabet := []string{"a", "b", "語", "誤", "…", `\`, `\"`, "\u0301", "\xff"}
	for range 300 {
		base := slices.Repeat([]string{alphabet[random.IntN(5)]}, 200)
		var texts []string
		for range 1 + random.IntN(8) {
			changed := slices.Clone(base[:190+random.IntN(10)])
			for range random.IntN(3) {
				changed[20*random.IntN(9)] = alphabet[random.IntN(len(alphabet))]
			}
			texts = append(texts, strings.Join(changed, ""))
		}
		short, seen := Distinct(texts, 20), map[string]string{}
		for _, text := range texts {
			require.Contains(t, []string{"", text}, seen[short[text]])
			require.Less(t, utf8.RuneCountInString(short[text]), 60)
			seen[short[text]] = text
		}
	}
}
