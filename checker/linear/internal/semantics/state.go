package semantics

import "multipaxos/checker/linear/internal/work"

// A State is a state of a sequential model. A search copies it before it tries an operation, and
// compares it with others, so that it need not continue twice from the same state.
type State interface {
	// Apply executes an operation, and returns its response.
	Apply(input string) (output string)
	// Snapshot returns the state as the header of a history has it.
	Snapshot() string
	// Clone returns a copy that Apply may change.
	Clone() State
	// Equal compares the state with another one of the same model.
	Equal(other State) bool
	// Hash is equal for equal states.
	Hash() uint64
	// Only returns the part that the operations on a key see. It may share memory with the whole.
	Only(key string) State
}

// A Querier is a State that has a second way to answer read-only operations, besides Apply.
type Querier interface {
	// Query returns the recorded response if either way gives it, and otherwise a valid one.
	Query(input, recorded string) string
}

// Respond executes an operation, and returns its response. A history may not say whether a read
// went through Apply or bypassed the log, so a Querier tries both. recorded is the response in the
// history.
func Respond(s State, input, recorded string, readOnly bool) string {
	if readOnly {
		if q, ok := s.(Querier); ok {
			return q.Query(input, recorded)
		}
	}
	return s.Apply(input)
}

// CopiedKeys returns the number of keys that Clone copies. A state whose copies are expensive says
// so with a method CopiedKeys. The state may be nil.
func CopiedKeys(s State) int {
	if table, ok := s.(interface{ CopiedKeys() int }); ok {
		return table.CopiedKeys()
	}
	return 0
}

// Footprint estimates the bytes that a state occupies. A state that grows has a method EntryBytes
// for its variable part. The state may be nil.
func Footprint(s State) int {
	const fixedBytes = 128
	if table, ok := s.(interface{ EntryBytes() int }); ok {
		return fixedBytes + table.EntryBytes()
	}
	return fixedBytes
}

// CopyCost returns the steps of a [work.Budget] that copying a state takes. It is 0 for a small
// state.
func CopyCost(s State) int { return Footprint(s) / work.BytesPerStep }
