// Package sequential has the models against which histories of the bank and of the key-value store
// are checked. A model says what each command returns if commands run one at a time.
//
// A machine that is its own model agrees with all its mistakes. So this package imports nothing of
// the module, and has its own parsers, tables and check of signatures.
//
// A model judges responses, word for word. It takes the initial state from the history, and cannot
// see a wrong state that no response shows.
//
// # Adding an operation
//
// docs/verify/extend.md adds an operation with one account and an amount. Others differ:
//
//   - If it has no amount, put its case in the bank's Apply above the case c.Amount <= 0.
//   - If it only reads, put its case above the case call.IsQuery. Add its verb to
//     [BankCommand.IsRead], and to bank.ReadOnly.
//   - If it uses a second account, store that account in Destination, and validate it in
//     [ParseBank].
//   - If it uses more than two accounts, make bankKeys in checker/linear/builtin.go return them
//     all, because the checker may check unrelated accounts separately.
//   - If it belongs to the key-value store, edit impl/kv, kv.go, and storeCommand and Outcomes in
//     impl/workload/edgecase. An operation has only one key.
//
// The linearizability checker must also know what a key-value operation reads and writes. In
// checker/linear/builtin.go, add a new read to kvReadOnly, and describe the operation in
// kvValueAccesses, both with and without a response. Return semantics.Read for a value that the
// operation read, and semantics.Write for a value that it wrote. If the new value depends on the
// old value, return semantics.Update. By default, kvValueAccesses takes an unknown refusal to mean
// that the key was absent.
package sequential

import (
	"strings"

	"github.com/anishathalye/porcupine"
)

// A Call is the input of an operation. The output is its response as a string, or nil if the client
// got none.
type Call struct {
	Command string
	IsQuery bool // it bypassed the log, so it must not write
}

// A State is a state of a model. It never changes, because a search returns to earlier states.
type State interface {
	// Model returns the model that starts in this state.
	Model() porcupine.Model
	// Apply returns the only right response to a call, and the state after it.
	Apply(Call) (response string, next State)
	// Snapshot returns the state as the header of a history has it.
	Snapshot() string
}

// split returns the words of a command, of which none has more than four, and their number. If the
// command is not a line of printable text, it returns the reason.
func split(command string, maxLength int) (words [4]string, count int, malformed string) {
	switch {
	case command == "":
		return words, 0, "empty"
	case len(command) > maxLength:
		return words, 0, "oversize"
	case !isPrintable(command):
		return words, 0, "unprintable-character"
	}
	for word := range strings.SplitSeq(command, " ") {
		if count < len(words) {
			words[count] = word
		}
		count++
	}
	return words, count, ""
}

func isPrintable(text string) bool {
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' {
			return false
		}
	}
	return true
}

// isName reports whether a word may name an account or a key.
func isName(word string) bool {
	for _, c := range []byte(word) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '.', c == '-':
		default:
			return false
		}
	}
	return 1 <= len(word) && len(word) <= 64
}
