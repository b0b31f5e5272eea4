package scenario

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// shippedScenarios returns the commands of the project's scenarios, by file.
func shippedScenarios(t *testing.T) map[string][]string {
	scenarios := map[string][]string{}
	for _, dir := range []string{
		"impl/paxos/testdata", "checker/tracetlc/testdata", "checker/command/internal/vectors/scenarios/*",
		"checker/playground/lessons", "checker/playground/challenges", "histories/bank",
	} {
		paths, err := filepath.Glob(testenv.Path(dir + "/[^.]*.txt"))
		require.NoError(t, err)
		require.NotEmpty(t, paths, dir)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			for _, b := range splitBlocks(string(text)) {
				for _, c := range b.moves {
					scenarios[path] = append(scenarios[path], c.text)
				}
			}
		}
	}
	return scenarios
}

// misspell inserts, omits, swaps or capitalizes a character outside quotes. It changes no number
// into another, because the line would then be a correctly spelled different one.
func misspell(random *rand.Rand, word string) string {
	end := strings.IndexByte(word+`"`, '"')
	for {
		i := random.IntN(end)
		before, c, after := word[:i], word[i:i+1], word[i+1:]
		isDigit := unicode.IsDigit(rune(word[i]))
		changed := word
		switch edit := random.IntN(4); {
		case edit == 0:
			changed = before + c + "x" + after
		case edit == 1 && !isDigit:
			changed = before + after
		case edit == 2 && !isDigit && i+1 < end:
			changed = before + after[:1] + c + after[1:]
		case edit == 3:
			changed = before + strings.ToUpper(c) + after
		}
		if changed != word && changed != "" {
			return changed
		}
	}
}

// harmlessMisspellings match the misspelled lines that may hold, each with the reason.
var harmlessMisspellings = []string{
	`inject .* (bal|by)=(\d+,N\d+\)|\(\d+,N\d+)( |$)`, // a ballot is the same without a parenthesis
	`inject .* machine=\w+`,                           // the value is a snapshot, which may be any text
	`expect .*=\[[^]]*$`,                              // a list that is not closed states its first items
	`expect timer .* 0$`,                              // the time is the same without its unit
}

// TestLongMisspelledWordsAreNoticed misspells each word of each shipped scenario, one at a time.
func TestLongMisspelledWordsAreNoticed(t *testing.T) {
	testenv.Need(t, testenv.CI)
	var refused, failed, harmless int
	for path, lines := range shippedScenarios(t) {
		random := rand.New(rand.NewPCG(1, uint64(len(lines))))
		w := new(World)
		for n, line := range lines {
			words := splitWords(line)
			for i, word := range words {
				if word[0] == '"' {
					continue
				}
				wrong := strings.Join(slices.Replace(slices.Clone(words), i, i+1, misspell(random, word)), " ")
				switch err := w.Command(wrong); {
				case err != nil && Problem{Err: err}.Misread():
					refused++
					continue // an invalid line has no effect, so the run can go on
				case err != nil:
					failed++
				case isHarmless(wrong):
					harmless++
				default:
					t.Errorf("%s: %q holds in place of %q", path, wrong, line)
				}
				w = new(World)
				for _, earlier := range lines[:n] {
					_ = w.Command(earlier)
				}
			}
			// Some lines of lessons and challenges hold only with a bug, or in the playground.
			err := w.Command(line)
			require.False(t, err != nil && Problem{Err: err}.Misread(), "%s: %s: %v", path, line, err)
		}
	}
	t.Logf("%d misspellings are refused, %d fail, and %d are harmless", refused, failed, harmless)
	assert.Greater(t, refused, 5000)
}

func isHarmless(line string) bool {
	return regexp.MustCompile(strings.Join(harmlessMisspellings, "|")).MatchString(line)
}

// TestRealWordsAreKnown guards against the opposite mistake. Whatever a message, role, timer,
// response or chosen value has in some run must be a valid pattern.
func TestRealWordsAreKnown(t *testing.T) {
	seen := map[string]bool{}
	for path, lines := range shippedScenarios(t) {
		w := new(World)
		check := func(forms func() []form, texts ...string) {
			for _, text := range texts {
				if shape := shapeOf(text); !seen[shape] {
					seen[shape] = true
					v := vocabulary{noun: "thing", forms: forms()}
					assert.NoError(t, w.checkPattern(v, newPattern(splitWords(text))), "%s: %s", path, text)
				}
			}
		}
		for _, line := range lines {
			_ = w.Command("quietly " + line)
			for _, m := range w.Members {
				if m.Node == nil {
					continue
				}
				for _, r := range m.Node.Roles() {
					check(roleForms, Describe(r))
				}
				check(m.timerForms, strings.Split(m.describeTimers(), ", ")...)
			}
		}
		for _, e := range w.sent {
			check(messageForms, messageWords(e))
		}
		check(responseForms, w.answers.texts...)
		check(chosenForms, w.chosenValues().texts...)
	}
	assert.Greater(t, len(seen), 100)
}

// nack is a message that a user might add.
type nack struct {
	paxos.Stalled
	Round  paxos.Ballot
	Reason string
}

func (m nack) String() string { return fmt.Sprintf("Nack round=%v reason=%s", m.Round, m.Reason) }

func TestNewMessageNeedsNoEntry(t *testing.T) {
	w := worldAfter(t, "settle")
	v := vocabulary{noun: "message", forms: formsOfMessages(map[string]paxos.Message{"Nack": nack{}})}
	assert.NoError(t, w.checkPattern(v, pattern{"Nack", "N1->N2", "round=(3,N2)", "reason=stale"}))
	assert.ErrorContains(t, w.checkPattern(v, pattern{"Nack", "ruond=(3,N2)"}), `"round=(3,N2)"`)
}
