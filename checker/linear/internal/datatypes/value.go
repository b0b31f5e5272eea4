package datatypes

import (
	"math"
	"slices"
	"strconv"

	"multipaxos/checker/internal/optext"
)

// Operations and responses write a value as one word, such as 5, "text", nil or [1 2]. Sets and
// queues are long lists that change by one item at a time, so a [Store] keeps a list as its items,
// and does not parse the word again at each step.

// A Value is what a key holds.
type Value struct {
	Text  string   // empty if the value is a list
	Items []string // nil unless the value is a list

	NextVersion int64 // for systems that number a key's writes: the lowest number still allowed
}

// ParseValue returns the value that a word stands for.
func ParseValue(value string) Value {
	if items, isList := optext.Items(value); isList {
		return Value{Items: items}
	}
	return Value{Text: value}
}

func (v Value) String() string {
	if v.Items != nil {
		return optext.List(v.Items...)
	}
	return v.Text
}

func (v Value) equal(other Value) bool {
	return v.Text == other.Text && v.NextVersion == other.NextVersion &&
		(v.Items == nil) == (other.Items == nil) && slices.Equal(v.Items, other.Items)
}

// List returns the items of a list. Nil counts as an empty list.
func (v Value) List() (items []string, ok bool) {
	return v.Items, v.Items != nil || v.Text == optext.Nil
}

// concatenate joins two words that are strings.
func concatenate(current, value string) (longer string, ok bool) {
	a, ok1 := optext.Text(current)
	b, ok2 := optext.Text(value)
	return optext.Quote(a + b), ok1 && ok2
}

// sumIntegers adds words that are integers. Nil counts as 0.
func sumIntegers(words []string) (sum int64, ok bool) {
	for _, w := range words {
		n, err := strconv.ParseInt(w, 10, 64)
		isNoNumber := err != nil && w != optext.Nil
		overflows := n > 0 && sum > math.MaxInt64-n
		underflows := n < 0 && sum < math.MinInt64-n
		if isNoNumber || overflows || underflows {
			return 0, false
		}
		sum += n
	}
	return sum, true
}
