package histories

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/shell"
)

// An error such as "the key does not exist" is a result: if it were left out like a timeout, lost
// writes would pass. Only Maelstrom's definitions and Options.Errors give an error a meaning. A
// text that merely sounds like a result can withhold a pass, but never makes a violation.

// What an error can say about the state.
const (
	saysMissing = "missing" // the key does not exist, or the queue is empty
	saysExists  = "exists"  // a write was refused because its key exists
	saysRefused = "refused" // the condition of a write did not hold
	saysNothing = "nothing"
)

// stateErrors has the name that Maelstrom's resources/errors.edn gives each meaning, and the
// phrases of other systems. Early versions of Maelstrom record the code in place of the name.
var stateErrors = []struct {
	meaning, maelstrom string
	phrases            *regexp.Regexp
}{
	{saysMissing, "key-does-not-exist", regexp.MustCompile(`(key.?)?(not.?(found|exist)|does.?n.?t.?exist)|` +
		`no.?(such.?)?(key|value|rows?\b|entry|document)|non.?existent|(unknown|missing).?key|keyerror|nonode|` +
		`enoent|absent|cache.?miss|redis: nil|(^(err)?|key.?|queue.?)(is )?(missing|empty|exhausted)\b|` +
		`^20\b|^(http |status )?404\b`)},
	{saysExists, "key-already-exists", regexp.MustCompile(`(already|key|node).?exists|^21\b`)},
	{saysRefused, "precondition-failed", regexp.MustCompile(`mismatch|not.?match|(bad|wrong).?version|` +
		`(condition|check|compare|cas).?failed|(already|not).?(held|locked)|insufficient.?(funds|balance)|^22\b`)},
}

// aboutCluster matches errors such as "leader not found", which only sound like results.
var aboutCluster = regexp.MustCompile(`(leader|node|host|route|peer|member|session|lease|region|shard|quorum|` +
	`term).?(is )?(not.?found|mismatch)|no.?node.?available|(missing|empty) (leader|quorum|reply|response)`)

// aboutNetwork matches the errors of a request that was lost or late. Nobody needs a warning that
// they say nothing about the state.
var aboutNetwork = regexp.MustCompile(`timed?.?out|deadline.?exceeded|context.?canceled|` +
	`connection.?(refused|reset)|broken.?pipe|\beof\b`)

// An errorRule gives a meaning to the errors that contain a phrase, in any case.
type errorRule struct{ phrase, meaning string }

func (r errorRule) matches(text string) bool {
	if isDigits(r.phrase) { // The code 20 does not occur in "timeout after 2000 ms".
		return slices.Contains(strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsDigit(c) }), r.phrase)
	}
	return strings.Contains(strings.ToLower(text), r.phrase)
}

func parseErrorRules(asked string) (rules []errorRule) {
	for part := range strings.FieldsFuncSeq(asked, isComma) {
		phrase, meaning, _ := strings.CutLast(part, "=")
		rule := errorRule{strings.ToLower(plainError(phrase)), strings.TrimSpace(meaning)}
		isKnown := slices.Contains([]string{saysMissing, saysExists, saysRefused, saysNothing}, rule.meaning)
		if rule.phrase == "" || !isKnown {
			rescue.Fail(fmt.Errorf("invalid --errors %.60q: must be a part of an error's text, and then =missing, "+
				"=exists, =refused or =nothing", part))
		}
		rules = append(rules, rule)
	}
	return rules
}

func isComma(r rune) bool { return r == ',' }

// errorText returns the words of an error, which may be a list or a map.
func errorText(v value) string {
	if v.isZero() {
		return ""
	}
	var b strings.Builder
	var write func(value)
	write = func(v value) {
		b.WriteString(v.text + " ")
		for _, item := range v.items {
			write(item)
		}
	}
	write(v)
	return plainError(b.String())
}

// maxErrorText is the number of characters of an error that are read.
const maxErrorText = 500

// plainError removes the punctuation of EDN, so that an error has the same text in each format.
func plainError(text string) string {
	words := strings.FieldsFunc(abbrev.Truncate(text, maxErrorText), func(r rune) bool {
		return strings.ContainsRune(" \t\r\n[]{}\",", r)
	})
	for i := range words {
		words[i] = strings.TrimPrefix(words[i], ":")
	}
	return strings.Join(words, " ")
}

// canSay reports whether an error with that meaning is a response that the models can check. That
// of a transaction is not, because it names no key.
func (o *operation) canSay(meaning string) bool {
	overwrites := o.overwrites() && o.verb != "delete" && o.ifVersion == ""
	switch meaning {
	case saysMissing:
		return o.reads() || o.overwrites() || slices.Contains([]string{"cas", "append", "dequeue"}, o.verb)
	case saysExists:
		return overwrites || o.verb == "cas"
	case saysRefused:
		return o.isConditional() || o.ifVersion != ""
	}
	return true
}

// An errorLog decides what the errors of a history mean, and counts those that are left out.
type errorLog struct {
	rules         []errorRule
	trustsPhrases bool // errors that sound like results are read as such

	leftOut   map[string]int         // counts the unchecked errors with each text
	phrases   map[string][]errorRule // the cache of phrasesIn
	suspects  []errorRule            // the phrases of the errors that sound like results
	suspectAt int                    // the line of the first such error
	undecided bool                   // no rule applies to some error that is left out
}

// setError records the error with which an operation ended.
func (l *errorLog) setError(o *operation, text string, line int) {
	if text == "" {
		return
	}
	meaning := l.statedMeaning(o, text)
	if meaning == "" {
		meaning = l.suspect(o, text, line)
	}
	if meaning != "" && meaning != saysNothing {
		o.failure = &failure{text, meaning}
		return
	}
	l.undecided = l.undecided || meaning == ""
	l.leaveOut(text)
}

// A failure is an error that is a result.
type failure struct{ text, meaning string }

func (l *errorLog) statedMeaning(o *operation, text string) string {
	for _, rule := range l.rules {
		if rule.matches(text) && o.canSay(rule.meaning) {
			return rule.meaning
		}
	}
	name, _, _ := strings.Cut(text, " ")
	for _, e := range stateErrors {
		if name == e.maelstrom && o.outcome == "fail" && o.canSay(e.meaning) {
			return e.meaning
		}
	}
	return ""
}

// suspect notes an error that sounds like a result. It returns its meaning if phrases are trusted,
// or if it is an error of the network.
func (l *errorLog) suspect(o *operation, text string, line int) (meaning string) {
	for _, rule := range l.phrasesIn(text) {
		switch {
		case !o.canSay(rule.meaning):
		case l.trustsPhrases || rule.meaning == saysNothing:
			return rule.meaning
		default:
			if len(l.suspects) < maxListedErrors && !slices.Contains(l.suspects, rule) {
				l.suspects = append(l.suspects, rule)
			}
			l.suspectAt = cmp.Or(l.suspectAt, line)
			return ""
		}
	}
	return ""
}

// minIDLength is the length from which a number is taken for a port, a time or an ID. The codes in
// stateErrors are shorter.
const minIDLength = 4

// maskIDs makes errors equal that differ only in long numbers, or in hexadecimal words.
func maskIDs(text string) string {
	const digits, hex, mask = "0123456789", "0123456789abcdefABCDEF", "0000"
	isLetter := func(i int) bool { return i >= 0 && i < len(text) && unicode.IsLetter(rune(text[i])) }
	var b strings.Builder
	for i := 0; i < len(text); {
		run := func(set string) int { return len(text[i:]) - len(strings.TrimLeft(text[i:], set)) }
		length := run(digits)
		if !isLetter(i - 1) {
			if n := run(hex); !isLetter(i+n) && strings.ContainsAny(text[i:i+n], digits) {
				length = n
			}
		}
		if length >= minIDLength {
			b.WriteString(mask)
			i += length
		} else {
			b.WriteByte(text[i])
			i++
		}
	}
	return b.String()
}

// phrasesIn caches its results, because matching is slow and most errors repeat but for their IDs.
func (l *errorLog) phrasesIn(text string) []errorRule {
	text = maskIDs(text)
	found, known := l.phrases[text]
	if known {
		return found
	}
	lower := aboutCluster.ReplaceAllString(strings.ToLower(text), "")
	for _, e := range stateErrors {
		if phrase := e.phrases.FindString(lower); phrase != "" {
			found = append(found, errorRule{phrase, e.meaning})
		}
	}
	if aboutNetwork.MatchString(strings.ToLower(text)) {
		found = append(found, errorRule{meaning: saysNothing})
	}
	if l.phrases == nil {
		l.phrases = map[string][]errorRule{}
	}
	l.phrases[text] = found
	return found
}

func (l *errorLog) leaveOut(text string) {
	if l.leftOut == nil {
		l.leftOut = map[string]int{}
	}
	l.leftOut[text]++
}

// maxListedErrors is the number of different errors that a report names.
const maxListedErrors = 10

// note lists the errors that were left out, the most frequent first.
func (l *errorLog) note() []string {
	if len(l.leftOut) == 0 {
		return nil
	}
	counts, hasSimilar := l.leftOut, map[string]bool{}
	if len(counts) > maxListedErrors { // A few texts stay apart, because their numbers may be codes.
		counts = map[string]int{}
		examples := map[string]string{}
		for _, text := range slices.Sorted(maps.Keys(l.leftOut)) {
			masked := maskIDs(text)
			example := cmp.Or(examples[masked], text)
			examples[masked], hasSimilar[example] = example, example != text
			counts[example] += l.leftOut[text]
		}
	}
	texts := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), strings.Compare(a, b))
	})
	var listed []string
	others := 0
	for i, text := range texts {
		switch quoted := strconv.Quote(abbrev.Truncate(text, 80)); {
		case i >= maxListedErrors:
			others += counts[text]
		case hasSimilar[text]:
			listed = append(listed, fmt.Sprintf("%s and similar (%d)", quoted, counts[text]))
		default:
			listed = append(listed, fmt.Sprintf("%s (%d)", quoted, counts[text]))
		}
	}
	if others > 0 {
		listed = append(listed, fmt.Sprintf("%s (%d)", optext.Count(len(texts)-maxListedErrors, "other text"), others))
	}
	return []string{"errors that were not checked: " + strings.Join(listed, ", ")}
}

// doubt explains why a history with suspects does not pass.
func (l *errorLog) doubt() string {
	var results, silences []string
	for _, rule := range l.suspects {
		results = append(results, rule.phrase+"="+rule.meaning)
		silences = append(silences, rule.phrase+"="+saysNothing)
	}
	return fmt.Sprintf("errors such as %q may describe the state, and the verdict depends on it; if they do, "+
		"pass --errors %s, and otherwise --errors %s", l.suspects[0].phrase,
		shell.Quote(strings.Join(results, ",")), shell.Quote(strings.Join(silences, ",")))
}

// missingValue returns what a read finds in a key that does not exist. A store whose keys start at
// a zero value, and are never deleted, has no other way to show one.
func (c conversion) missingValue(operations []operation, o Options) value {
	initial := cmp.Or(o.Initial, emptyValues[c.name])
	deletes := slices.ContainsFunc(operations, func(o operation) bool { return o.verb == "delete" })
	if o.dump != nil {
		initial = o.dump.initial
	}
	if initial == "" || deletes || c.isQueue() {
		return value{}
	}
	_, v := readInitial(initial)
	if v.kind == table {
		_, v = readInitial(cmp.Or(emptyValues[c.name], optext.Nil))
	}
	if o.dump == nil && !v.isZero() {
		return value{}
	}
	return v
}

// turnErrorsIntoResults replaces each operation whose error is a result by a successful one that
// says the same: a read that finds nothing, or a refused write.
func (c *conversion) turnErrorsIntoResults(operations []operation, options Options) {
	missing, count := c.missingValue(operations, options), 0
	for i := range operations {
		o := &operations[i]
		if o.failure == nil {
			continue
		}
		keyIsInValue, invoked := c.keyed && !o.hasKey, o.value
		if c.isBank() && o.reads() || keyIsInValue && (len(invoked.items) < 2 || invoked.items[0].kind == nothing) {
			c.errors.leaveOut(o.failure.text) // It does not say which account or key is missing.
			continue
		}
		withKey := func(v value) value {
			if keyIsInValue {
				return listOf(invoked.items[0], v)
			}
			return v
		}

		count++
		o.outcome, o.returns, o.answer = "ok", returnsSuccess, booleanValue(false)
		switch o.failure.meaning {
		case saysExists:
			o.verb, o.value = "cas", withKey(listOf(missing, missing))
		case saysMissing:
			if !o.observes() {
				o.verb, o.ifVersion = "read", ""
			}
			o.returns, o.value, o.answer = "", withKey(value{}), withKey(missing)
			if c.machine == "unordered-queue" {
				c.machine = "bag"
			}
		}
	}
	if count > 0 {
		c.notes = append(c.notes, "checked as results: "+optext.Count(count, "error")+" (--errors sets their meaning)")
	}
}
