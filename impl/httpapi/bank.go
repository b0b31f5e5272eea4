package httpapi

import (
	"net/http"
	"strconv"
	"strings"

	"multipaxos/impl/bank"
)

// This file serves the routes of the example state machine, a bank. Each route turns its request
// into one of the bank's text commands, and the output, such as "ok 95 105" for a transfer or
// "refused unknown-account bob", into JSON and a status code.

func (h *handler) balance(r *http.Request) (any, error) {
	return h.callBank(r, h.query, bank.GetBalance(r.PathValue("account")), "balance")
}

func (h *handler) transfer(r *http.Request) (any, error) {
	var from, to string
	var amount int64
	if err := decodeBody(r, `{"from": "alice", "to": "bob", "amount": 5}`,
		map[string]any{"from": &from, "to": &to, "amount": &amount}); err != nil {
		return nil, err
	}
	return h.callBank(r, h.execute, bank.Transfer(from, to, amount), "from_balance", "to_balance")
}

func (h *handler) deposit(r *http.Request) (any, error) {
	op := bank.Operation{Verb: bank.VerbDeposit}
	if err := decodeBody(r, `{"account": "alice", "amount": 5, "signature": "…"}`,
		map[string]any{"account": &op.Account, "amount": &op.Amount, "signature": &op.Signature}); err != nil {
		return nil, err
	}
	if _, err := bank.Parse(op.String()); err != nil {
		return nil, errorf(http.StatusBadRequest, "%w; a deposit has an account, an amount and a signature, "+
			"which is the last word that 'cluster sign --key keys/teller.key ACCOUNT AMOUNT' prints", err)
	}
	return h.callBank(r, h.execute, op.String(), "balance")
}

// callBank runs an operation of the bank and returns the balances in its output under the given
// names. It turns a refusal into an error.
func (h *handler) callBank(r *http.Request, run operation, input string, names ...string) (any, error) {
	if _, err := bank.Parse(input); err != nil {
		return nil, statusError{http.StatusBadRequest, err}
	}
	if err := h.requireBank(r.Context()); err != nil {
		return nil, err
	}
	output, err := run(r, input)
	switch remedy := bank.Remedy(input, output); {
	case err != nil:
		return nil, err
	case remedy != "":
		return nil, errorf(http.StatusConflict, "%s; %s", output, remedy)
	case strings.HasPrefix(output, "refused unknown-account"):
		return nil, errorf(http.StatusNotFound, "%s", output)
	case output == "refused wrong-signature":
		return nil, errorf(http.StatusForbidden, "%s", output)
	case strings.HasPrefix(output, "refused "):
		return nil, errorf(http.StatusConflict, "%s", output)
	}
	fields, balances := strings.Fields(output), map[string]int64{}
	valid := len(fields) == len(names)+1 && fields[0] == "ok"
	for i := 0; valid && i < len(names); i++ {
		balances[names[i]], err = strconv.ParseInt(fields[i+1], 10, 64)
		valid = err == nil
	}
	if !valid {
		return nil, errorf(http.StatusInternalServerError, "the state machine is not a bank: it returned %.80q", output)
	}
	return balances, nil
}
