package semantics

// A write without a response doubles the work of a search, because it may or may not have taken
// effect. But if nobody has read its value, a search can ignore it. This file has the terms in
// which a model says which values each operation has read and written.

// A ValueAccess is a value that an operation has read or written at a key. A compare-and-set has
// two: it reads the old value, and writes the new one.
type ValueAccess struct {
	Kind       AccessKind
	Key, Value string
}

// An AccessKind says how an operation uses a value.
type AccessKind uint8

// The kinds of accesses.
const (
	ReadAccess   AccessKind = iota // the operation requires the key to have this value
	WriteAccess                    // the key has this value afterwards
	AppendAccess                   // the key's value contains this one afterwards
	UpdateAccess                   // the key's new value is an unknown function of the old one
)

// DependsOnOldValue reports whether the access changes a value without replacing it.
func (a ValueAccess) DependsOnOldValue() bool {
	return a.Kind == AppendAccess || a.Kind == UpdateAccess
}

// MatchingRead returns the access of an operation that reads the value of a.
func (a ValueAccess) MatchingRead() ValueAccess { return Read(a.Key, a.Value) }

// Read returns the access of an operation that requires a key to have a value.
func Read(key, value string) ValueAccess { return ValueAccess{ReadAccess, key, value} }

// Write returns the access of an operation after which a key has a value.
func Write(key, value string) ValueAccess { return ValueAccess{WriteAccess, key, value} }

// Append returns the access of an operation after which the value of a key contains another.
func Append(key, value string) ValueAccess { return ValueAccess{AppendAccess, key, value} }

// Update returns the access of an operation that changes a key in a way that is not known.
func Update(key string) ValueAccess { return ValueAccess{Kind: UpdateAccess, Key: key} }
