package histories

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// A sample is a generated value: nil, a bool, an int, a string, a []sample, a map[string]sample, or
// one of the types below. Go's own comparison of samples is the oracle for that of the checker.
type sample = any

// These are the types of EDN that JSON lacks.
type (
	sampleKeyword string
	sampleSymbol  string
	sampleSet     map[int]bool
	sampleTagged  struct {
		tag   string
		inner sample
	}
)

// The atoms include strings that look like the words of other values.
var sampleAtoms = []sample{nil, true, false, 0, 1, 2, "", "a", "b", "1", "nil", "true", "[]", "{}", "{a 1}", "a b",
	"}", `\`, `"`, "\x1b\n", "\x1b\\n"}

type sampler struct {
	*rand.Rand
	isEDN bool
}

func (s sampler) generate(depth int) sample {
	if depth == 0 || s.IntN(3) == 0 {
		return pick(s.Rand, sampleAtoms...)
	}
	items, fields := []sample{}, map[string]sample{}
	for range s.IntN(3) {
		items, fields[pick(s.Rand, "a", "b", "c")] = append(items, s.generate(depth-1)), s.generate(depth-1)
	}
	return pick[sample](s.Rand, items, fields)
}

// change returns a value near v. Values that are far apart would differ under any comparison.
func (s sampler) change(v sample) sample {
	near := []sample{[]sample{v}, s.spell(v), pick(s.Rand, sampleAtoms...)}
	if s.isEDN {
		near = append(near, sampleTagged{pick(s.Rand, "my.Old", "my.New"), v})
	}
	switch v := v.(type) {
	case string:
		if s.isEDN && (v == "a" || v == "b") {
			return pick[sample](s.Rand, sampleKeyword(v), sampleSymbol(v))
		}
	case []sample:
		reversed, inner, indexed, members := slices.Clone(v), slices.Clone(v), map[string]sample{}, sampleSet{}
		slices.Reverse(reversed)
		for i, item := range v {
			if indexed[strconv.Itoa(i)] = item; reflect.TypeOf(item) == reflect.TypeFor[int]() {
				members[item.(int)] = true
			}
		}
		if len(v) > 0 {
			inner[0] = s.change(v[0])
		}
		if near = append(near, reversed, indexed, inner, inner); s.isEDN {
			near = append(near, members, members)
		}
	case map[string]sample:
		pairs, flat, inner := []sample{}, []sample{}, maps.Clone(v)
		for _, key := range slices.Sorted(maps.Keys(v)) {
			pairs, flat = append(pairs, []sample{key, v[key]}), append(flat, key, v[key])
		}
		if len(v) > 0 {
			inner[flat[0].(string)] = s.change(flat[1])
		}
		near = append(near, pairs, pairs, flat, inner, inner)
	}
	return pick(s.Rand, near...)
}

// spell writes a value in one of its equal forms.
func (s sampler) spell(v sample) string {
	var items []string
	join := func(format string, isOrdered bool) string {
		if !isOrdered {
			s.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		}
		return fmt.Sprintf(format, strings.Join(items, ", "))
	}
	inSyntax := func(json, edn string) string { return map[bool]string{false: json, true: edn}[s.isEDN] }
	switch v := v.(type) {
	case nil:
		return inSyntax("null", "nil")
	case int:
		return fmt.Sprintf(pick(s.Rand, "%d", "%d.0", "%de0"), v)
	case string:
		escape := inSyntax(`\u001b`, pick(s.Rand, `\u001b`, "\x1b")) // Clojure prints this character as it is.
		return strings.NewReplacer(`\x1b`, escape, "a", pick(s.Rand, "a", `\u0061`)).Replace(strconv.Quote(v))
	case sampleKeyword:
		return ":" + string(v)
	case sampleTagged:
		return "#" + v.tag + " " + s.spell(v.inner)
	case sampleSet:
		for _, member := range slices.Sorted(maps.Keys(v)) {
			items = append(items, s.spell(member))
		}
		return join("#{%s}", false)
	case []sample:
		for _, item := range v {
			items = append(items, s.spell(item))
		}
		return join(inSyntax("[%s]", pick(s.Rand, "[%s]", "(%s)")), true)
	case map[string]sample:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			items = append(items, s.spell(key)+inSyntax(": ", " ")+s.spell(v[key]))
		}
		return join("{%s}", false)
	}
	return fmt.Sprint(v)
}

// staleRead returns a history that writes a, then b, and then reads a.
func (s sampler) staleRead(a, b sample) (text string) {
	line := `{"f": "%s", "value": [%s], "call": %d, "return": %d}` + "\n" // The list keeps a pair from naming a key.
	if s.isEDN {
		line = "{:f :%s :value [%s] :call %d :return %d}\n"
	}
	return fmt.Sprintf(line+line+line, "write", s.spell(a), 1, 2, "write", s.spell(b), 3, 4, "read", s.spell(a), 5, 6)
}

func TestStaleReadPassesExactlyIfTheValuesAreEqual(t *testing.T) {
	seen := map[linear.Verdict]int{}
	for seed := range uint64(2000) {
		s := sampler{rand.New(rand.NewPCG(seed, 0)), seed%2 == 0}
		a := s.generate(2)
		b := pick(s.Rand, a, s.change(a), s.change(a), s.change(a))
		if s.isEDN && s.IntN(4) == 0 { // Both values have a type that JSON lacks.
			a = s.change(a)
		}
		text := s.staleRead(a, b)
		report := checkText(t, text, Options{Model: "register"})
		require.Equal(t, reflect.DeepEqual(a, b), report.Passed(), "%s%v", text, report)
		require.True(t, s.isEDN || report.Verdict != linear.Unknown, "%s%v", text, report)
		seen[report.Verdict]++
	}
	assert.Len(t, seen, 3, "the samples must be equal, different, and different only in type")
}

// sequence returns a history in EDN whose operations follow each other.
func sequence(operations ...string) (text string) {
	for i, operation := range operations {
		text += fmt.Sprintf("{:f :%s :call %d :return %d}\n", operation, 2*i+1, 2*i+2)
	}
	return text
}

func TestTypesOfValues(t *testing.T) {
	for _, c := range []struct {
		want       linear.Verdict
		operations []string
	}{
		// A value may come back from JSON in another type.
		{linear.Linearizable, []string{"write :value :a", `read :result "a"`}},
		{linear.Linearizable, []string{"write :value #{1}", "read :result [1]"}},
		{linear.Linearizable, []string{`write :value #uuid "1"`, `read :result "1"`}},
		{linear.Linearizable, []string{"write :key 0 :value 1", `read :key "0" :result 1`}},
		{linear.Linearizable, []string{"write :key 1 :value :a", `write :key 2 :value "a"`, "read :key 1 :result :a"}},

		// A map is neither a list nor a set.
		{linear.Violation, []string{"add :value [1 2]", "read :result #{}", "read :result {1 2}"}},
		{linear.Violation, []string{"add :value {}", "add :value []", "read :result #{{}}"}},
		{linear.Violation, []string{"txn :value [[:r x nil]] :result [[:r x {}]]", "txn :value [[:append x 1]] " +
			":result [[:append x 1]]", "txn :value [[:r x nil]] :result [[:r x [1]]]"}},

		// Two written values count as one.
		{linear.Unknown, []string{`write :value "\q\n"`, `write :value "\\q\\n"`, `read :result "\q\n"`}},
		{linear.Unknown, []string{`write :value {"a" 1 "a" 2}`, `write :value {"a" 2 "a" 1}`,
			`read :result {"a" 1 "a" 2}`}},
		{linear.Unknown, []string{"write :value :a", `write :value "a" :type :fail`, `read :result "a"`}},
		{linear.Unknown, []string{"enqueue :value :a", `enqueue :value "a"`, `dequeue :result "a"`}},
		{linear.Violation, []string{"write :value :a", `write :value "a"`, "read :result 7"}},

		// Merging can also make a right history look wrong.
		{linear.Unknown, []string{"add :value :a", `add :value "a"`, `read :result #{:a "a"}`}},
		{linear.Unknown, []string{`write :value "a"`, "write :value :a", `cas :value ["a" 1] :result false`}},
		{linear.Unknown, []string{"write :key 0 :value 1", `write :key "0" :value 2`, "read :key 0 :result 1"}},
		{linear.Unknown, []string{"write :key :x :value 1", `write :key "x" :value 2`, "read :key :x :result 2"}},
	} {
		text := sequence(c.operations...)
		report := checkText(t, text, Options{})
		assert.Equal(t, c.want, report.Verdict, "%s%v", text, report)
		if c.want == linear.Unknown {
			assert.Regexp(t, `^f:2: .* differs only in type from .* at f:1,`, report.Reason, text)
		}
	}
}

func TestEmptyMapAsInitialState(t *testing.T) {
	register := sequence("read :result {}", "write :value {:a 1}", "read :result {:a 1}")
	assert.Contains(t, checkText(t, register, Options{}).Reason, "pass --initial '{}'")
	assert.True(t, checkText(t, register, Options{Initial: "{}"}).Passed())

	store := strings.ReplaceAll(register, ":call", ":key x :call")
	assert.Contains(t, checkText(t, store, Options{}).Reason, "pass --initial '{KEY {}}' with every key")
	assert.True(t, checkText(t, store, Options{Initial: "{x {}}"}).Passed())

	assert.True(t, checkText(t, sequence("add :value 1", "read :result [1]"), Options{Initial: "{}"}).Passed())
}
