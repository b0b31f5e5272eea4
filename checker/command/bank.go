package command

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"multipaxos/checker/linear"
	"multipaxos/impl/bank"
)

// This file leads from a failed attempt at a history or a scenario of the bank to one that works.

const (
	bankHistory  = "histories/bank/double-spend.ndjson"
	bankScenario = "histories/bank/double-spend.txt"
)

// maxHandWritten is the size above which a file is taken for the output of a program.
const maxHandWritten = 16 << 10

var (
	bankWord = regexp.MustCompile(`(?i)\b(bank|deposit|transfer|withdraw|balance)\b`)

	bankCommand    = regexp.MustCompile(`^\s*(quietly\s+)?(invoke|read)\s[^"]*"(deposit|transfer|get-balance) `)
	machineCommand = regexp.MustCompile(`(?m)^\s*(quietly\s+)?machine\s`)
)

func bankAdvice(sample string) string { return "for this project's bank, copy and edit " + sample }

// withBankAdvice adds the sample to the error about a short file that mentions the bank.
func withBankAdvice(err error, path, sample string) error {
	if info, statErr := os.Stat(path); statErr != nil || !info.Mode().IsRegular() || info.Size() > maxHandWritten {
		return err
	}
	if text, _ := os.ReadFile(path); !bankWord.Match(text) {
		return err
	}
	return fmt.Errorf("%w; %s", err, bankAdvice(sample))
}

// noteMalformedOperation explains the first call in a history of the bank that is no operation of
// it. Such a history is valid, but any response other than an error is a violation.
func noteMalformedOperation(h *linear.History) {
	if h.Machine != "bank" {
		return
	}
	for _, o := range h.Operations() {
		if o.Pending() || strings.HasPrefix(h.Events[o.Return].Output, "error ") {
			continue
		}
		op, err := bank.Parse(h.Events[o.Call].Input)
		if op.Serial() != "" && strings.HasPrefix(h.Initial, "bank 1 ") {
			err = errors.New(`a deposit with a serial needs an initial state that begins with "bank 2"`)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: note: %v; see %s, and 'cluster sign ACCOUNT AMOUNT' for a deposit\n",
				h.Where(int(o.Call)), err, bankHistory)
			return
		}
	}
}

// noteMissingBank points out a scenario that sends the bank's operations to the default machine.
// That one only responds with errors, so the scenario may well pass.
func noteMissingBank(name, scenario string) {
	if machineCommand.MatchString(scenario) {
		return
	}
	for i, line := range strings.Split(scenario, "\n") {
		if bankCommand.MatchString(line) {
			fmt.Fprintf(os.Stderr, "%s:%d: note: the scenario's machine is registers; %s\n", name, i+1,
				bankAdvice(bankScenario))
			return
		}
	}
}
