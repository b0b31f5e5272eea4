package command

import (
	"fmt"
	"strings"

	"multipaxos/impl/bank"
	"multipaxos/impl/workload"
)

// hints explains the error codes of the built-in state machines.
var hints = map[string]string{
	"wrong-field-count":     "quote each operation, and give it one word for each field",
	"unknown-verb":          "the bank knows deposit, transfer and get-balance; kv knows put, get, cas and delete",
	"unprintable-character": "only printable ASCII is allowed",
	"bad-account":           "an account name has up to 64 characters of A-Z, a-z, 0-9, _, . and -",
	"bad-amount":            "an amount is a positive integer in plain digits, such as 1000",
	"bad-signature":         "'cluster sign ACCOUNT AMOUNT' prints a signed deposit",
}

// normalizeSpace separates the words of an operation by single spaces, as the state machines
// require.
func normalizeSpace(operation string) string { return strings.Join(strings.Fields(operation), " ") }

// validateOperations rejects malformed operations, and deposits with an invalid signature.
func validateOperations(w workload.Workload, operations []string) error {
	for i, operation := range operations {
		output := w.NewMachine().Apply(operation)
		reason, malformed := strings.CutPrefix(output, "error ")
		switch {
		case malformed && len(operations) > 1 &&
			!strings.HasPrefix(w.NewMachine().Apply(strings.Join(operations, " ")), "error "):
			return fmt.Errorf("put the operation in quotes: '%s'", strings.Join(operations, " "))
		case reason == "wrong-field-count" && w.Machine == bankMachine && strings.HasPrefix(operation, "deposit "):
			return fmt.Errorf(`operation %d, %q, is invalid (%s): a deposit needs a signature: `+
				`pass "$(cluster sign ACCOUNT AMOUNT)"`, i+1, operation, reason)
		case malformed && hints[reason] != "":
			return fmt.Errorf("operation %d, %q, is invalid (%s): %s", i+1, operation, reason, hints[reason])
		case malformed:
			return fmt.Errorf("operation %d, %q, is invalid (%s)", i+1, operation, reason)
		case output == "refused no-serial":
			return fmt.Errorf("operation %d, %q, is refused: %s", i+1, operation, bank.Remedy(operation, output))
		case output == "refused wrong-signature":
			return fmt.Errorf("operation %d, %q, is not signed by the teller: use 'cluster sign' without --key",
				i+1, operation)
		}
	}
	return nil
}
