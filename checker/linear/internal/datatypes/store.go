package datatypes

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
)

// A Store is a state of most models: values by key. One type serves them all, because the models
// differ only in their [Layout], which turns an operation into accesses to keys. Each access reads
// or changes one [Value], which is a text or a list. A register thus has one key, a lock has a
// value that is free or held, and a set or a queue is a list.
//
// Operations and responses are sequences of words, as defined by package optext:
//
//	register, cas-register   read             the value
//	                         write 3          ok
//	                         cas 3 4          ok, or fail
//	store                    the same, with a key: read x, write x 3, cas x 3 4; also append x 5 and delete x
//	transactions             [write x 3] [read y] [append z 5]    the values read, or ok
//	mutex                    acquire, release ok, or fail
//	unordered-queue          enqueue 5        ok
//	                         dequeue 5        ok, or fail if it has no 5
//	bag                      the same, and    dequeue: any one element, or nil if it is empty
//
// Append adds to the end of a string or a list, and treats nil as an empty list; concat treats nil
// as an empty string. "unset x" deletes a key that must exist, and "differs x 3" fails if x is 3.
// Get, put, r and w are synonyms of read and write. Each value can also be a counter (add 5), a set
// (insert 5, remove 5) or a queue (enqueue 5, dequeue). A drain is one call that empties a queue or
// bag. It is written as a series of dequeues that take effect in order, each with a suffix such as
// "step 0 of drain-7". "put-if 2 a" turns the value [2 x] into [3 a], and fails for any other
// version than 2. A write may return more than "ok": see results.go.
type Store struct {
	Layout  Layout
	Default Value               // the value of unwritten keys
	written table[Value]        // the keys that have another value
	parsed  map[string][]Access // cache of parsed inputs, shared by clones; not safe for concurrent use
}

// NewStore returns a store in which every key has the same value.
func NewStore(l Layout, value Value) *Store {
	return &Store{Layout: l, Default: value, parsed: map[string][]Access{}}
}

// Parse is like [Layout.Accesses], with a cache.
func (s *Store) Parse(input string) []Access {
	accesses, known := s.parsed[input]
	if !known {
		if len(s.parsed) > 1<<12 {
			clear(s.parsed)
		}
		accesses = s.Layout.Accesses(input)
		s.parsed[input] = accesses
	}
	return accesses
}

// Apply executes an operation. If one access of a transaction fails, none takes effect.
func (s *Store) Apply(input string) (output string) {
	accesses := s.Parse(input)
	if s.Layout != InTransactions {
		return s.doStep(accesses[0])
	}
	var read []string
	before := s.written // restored if an access fails
	if slices.ContainsFunc(accesses, func(a Access) bool { return a.Verb != "read" }) {
		before = slices.Clone(before)
	}
	for _, a := range accesses {
		if output := s.do(a); a.Verb == "read" {
			read = append(read, output)
		} else if output != "ok" {
			s.written = before
			return output
		}
	}
	return cmp.Or(strings.Join(read, " "), "ok")
}

// doStep applies an access, unless it is a step of a drain that is out of turn. The number of steps
// that a drain has taken is part of the state, so every search respects their order.
func (s *Store) doStep(a Access) (output string) {
	if a.Returns != "" {
		return s.doReturning(a)
	}
	if a.Drain == "" {
		return s.do(a)
	}
	if s.written.get(a.Drain, Value{Text: "0"}).Text != strconv.Itoa(a.step) {
		return "fail"
	}
	if output = s.do(a); output != "fail" {
		s.written.put(a.Drain, Value{Text: strconv.Itoa(a.step + 1)}, false)
	}
	return output
}

// doInBag applies an access that adds or removes a given element of a bag.
func (s *Store) doInBag(a Access) (output string) {
	items := slices.Clone(s.Value("").Items)
	switch at, present := slices.BinarySearch(items, a.Arguments[0]); {
	case a.Verb == "enqueue":
		items = slices.Insert(items, at, a.Arguments[0])
	case present:
		items = slices.Delete(items, at, at+1)
	default:
		return "fail"
	}
	s.Set("", Value{Items: items})
	return "ok"
}

// do applies an access, and returns its plain response.
func (s *Store) do(a Access) (output string) {
	if s.Layout == InBag && len(a.Arguments) > 0 {
		return s.doInBag(a)
	}
	current := s.Value(a.Key)
	items, isList := current.List()
	next := current
	switch a.Verb {
	case "read":
		return current.String()
	case "write":
		next = ParseValue(a.Arguments[0])
	case "delete", "unset":
		if next = (Value{Text: optext.Nil}); a.Verb == "unset" && current.Text == optext.Nil {
			return "fail"
		}
	case "differs":
		if current.String() == a.Arguments[0] {
			return "fail"
		}
	case "concat":
		if current.Text == optext.Nil {
			current.Text = `""`
		}
		text, ok := concatenate(current.Text, a.Arguments[0])
		if !ok {
			return "fail"
		}
		next = Value{Text: text}
	case "cas":
		if current.String() != a.Arguments[0] {
			return "fail"
		}
		next = ParseValue(a.Arguments[1])
	case "put-if":
		var ok bool
		if next, ok = putIfVersion(current, a.Arguments[0], a.Arguments[1]); !ok {
			return "fail"
		}
	case "append":
		if !isList {
			text, ok := concatenate(current.Text, a.Arguments[0])
			if !ok {
				return "fail"
			}
			next = Value{Text: text}
			break
		}
		fallthrough
	case "enqueue":
		if !isList {
			return "fail"
		}
		next = Value{Items: append(items[:len(items):len(items)], a.Arguments[0])}
	case "dequeue":
		if len(items) == 0 {
			return optext.Nil
		}
		output, next = items[0], Value{Items: items[1:]}
	case "insert", "remove":
		at, known := slices.BinarySearch(items, a.Arguments[0])
		if !isList {
			return "fail"
		}
		if known == (a.Verb == "insert") {
			return "ok"
		}
		if next.Items = slices.Clone(items); known {
			next.Items = slices.Delete(next.Items, at, at+1)
		} else {
			next = Value{Items: slices.Insert(next.Items, at, a.Arguments[0])}
		}
	case "add", "enqueue element", "dequeue element":
		more := a.Arguments // An unordered queue keeps a count for each element.
		switch a.Verb {
		case "enqueue element":
			more = []string{"1"}
		case "dequeue element":
			more = []string{"-1"}
		}
		sum, ok := sumIntegers(append([]string{current.Text}, more...))
		lacksElement := a.Verb != "add" && sum < 0
		if !ok || lacksElement {
			return "fail"
		}
		next = Value{Text: strconv.FormatInt(sum, 10)}
	default:
		return "error unknown-operation"
	}
	next.NextVersion = current.NextVersion
	s.Set(a.Key, next)
	return cmp.Or(output, "ok")
}

// Value returns the value of a key.
func (s *Store) Value(key string) Value { return s.written.get(key, s.Default) }

// Set changes the value of a key.
func (s *Store) Set(key string, value Value) { s.written.put(key, value, value.equal(s.Default)) }

// Snapshot returns the value of a register. For a store it returns the value of all unwritten keys,
// and then the written keys.
func (s *Store) Snapshot() string {
	if !s.HasKeys() {
		return s.Value("").String()
	}
	text := s.Default.String()
	for _, e := range s.written {
		text += " " + optext.List(e.key, e.value.String())
	}
	return text
}

// restoreStore returns the store of a snapshot, as Snapshot writes it.
func restoreStore(l Layout, snapshot string) (semantics.State, error) {
	words := optext.Split(snapshot)
	if l == Lock && snapshot != "free" && snapshot != "held" {
		return nil, fmt.Errorf("invalid initial state %.60q: must be free or held", snapshot)
	}
	hasSurplus := !l.keyed() && len(words) > 1
	if len(words) == 0 || hasSurplus {
		return nil, fmt.Errorf("invalid initial state %.60q: must be one value, such as nil or 0", snapshot)
	}
	s := NewStore(l, ParseValue(words[0]))
	for _, w := range words[1:] {
		items, _ := optext.Items(w)
		if len(items) != 2 {
			return nil, fmt.Errorf("invalid initial state %.60q: %.60q is not [key value]",
				snapshot, w)
		}
		s.Set(items[0], ParseValue(items[1]))
	}
	return s, nil
}

func (s *Store) Clone() semantics.State {
	return &Store{s.Layout, s.Default, slices.Clone(s.written), s.parsed}
}

func (s *Store) Equal(other semantics.State) bool {
	o := other.(*Store)
	return s.Default.equal(o.Default) && slices.EqualFunc(s.written, o.written, func(a, b entry[Value]) bool {
		return a.key == b.key && a.value.equal(b.value)
	})
}

func (s *Store) Hash() uint64 {
	h := fnv.New64a()
	for _, e := range s.written {
		_, _ = h.Write([]byte(e.key))
		_, _ = h.Write([]byte{0})
		_, _ = h.Write([]byte(e.value.Text))
		for _, item := range e.value.Items {
			_, _ = h.Write([]byte(item))
			_, _ = h.Write([]byte{' '})
		}
		_, _ = h.Write([]byte{0, byte(e.value.NextVersion)})
	}
	return h.Sum64()
}

// Only returns the part of the store that the operations on a key see.
func (s *Store) Only(key string) semantics.State {
	only := NewStore(s.Layout, s.Default)
	if s.Layout == ByKey || s.Layout == ByElement {
		only.Set(key, s.Value(key))
	} else {
		only.written = slices.Clone(s.written)
	}
	return only
}

// IsWritten reports whether a key has another value than the default.
func (s *Store) IsWritten(key string) bool { return s.written.has(key) }

// CopiedKeys returns the number of written keys, all of which Clone copies.
func (s *Store) CopiedKeys() int { return len(s.written) }

// EntryBytes estimates the memory of the written keys and their values.
func (s *Store) EntryBytes() (size int) {
	const itemBytes = 16
	for _, e := range s.written {
		size += entryBytes + len(e.value.Text) + itemBytes*len(e.value.Items)
	}
	return size
}

// HasKeys reports whether a user thinks of the store as several keys, and not as one value.
func (s *Store) HasKeys() bool { return s.Layout.keyed() && s.Layout != Lock }

// DescribeKeys lists the keys that differ from the default value, as in "x=2 y=3".
func (s *Store) DescribeKeys() string {
	var entries []string
	for _, e := range s.written {
		entries = append(entries, e.key+"="+e.value.String())
	}
	return cmp.Or(strings.Join(entries, " "), "every key is "+s.Default.String())
}

// DescribePartition describes a store that [Store.Only] has returned. For a single key, that is its
// value.
func (s *Store) DescribePartition() string {
	switch {
	case s.Layout == ByKey && len(s.written) == 1:
		return s.written[0].value.String()
	case s.HasKeys() && len(s.written) > 0:
		return s.DescribeKeys()
	}
	return cmp.Or(s.Snapshot(), "(empty)")
}
