package runs

import (
	"sync"

	"multipaxos/impl/bank"
	"multipaxos/impl/workload"
)

// A Call is an operation in the script of a bank's client; see Cluster.Calls. Random operations
// are hard to follow in a report, and often hide a bug because they touch different accounts. All
// Calls use alice's account, so any write that is lost, repeated or seen late changes a later
// response.
type Call string

// The calls of scripted clients.
const (
	CallDeposit Call = "deposit" // deposits an amount that identifies the call
	CallSpend   Call = "spend"   // transfers alice's whole opening balance to another account
	CallRead    Call = "read"    // reads alice's balance
)

var (
	allCalls = []Call{CallDeposit, CallSpend, CallRead}
	payees   = []string{"bob", "carol", "dave"}
)

// signedDeposits caches deposits by amount, because signing takes longer than a short run.
var signedDeposits sync.Map

// input returns the bank operation for a client's n-th call. Both count from 0.
func (c Call) input(client, n int) string {
	switch c {
	case CallDeposit:
		amount := int64(10*(client+1) + n)
		input, ok := signedDeposits.Load(amount)
		if !ok {
			input = bank.DepositWithoutSerial(bank.TellerKey(workload.Teller), "alice", amount)
			signedDeposits.Store(amount, input)
		}
		return input.(string)
	case CallSpend:
		return bank.Transfer("alice", payees[client%len(payees)], 100)
	}
	return bank.GetBalance("alice")
}
