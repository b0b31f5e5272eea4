package bank_test

import (
	"crypto/ed25519"
	"fmt"

	"multipaxos/impl/bank"
)

// A bank executes operations given as text. In a cluster, each node applies the same operations to
// its own Bank, and a node that is far behind restores a snapshot.
func Example() {
	teller := bank.TellerKey(1) // outside simulations, use ed25519.GenerateKey
	b := bank.New(teller.Public().(ed25519.PublicKey), bank.WithAccount("bob", 0))

	deposit := bank.Deposit(teller, "alice", 100)
	fmt.Println(b.Apply(deposit))
	fmt.Println(b.Apply(deposit))
	fmt.Println(b.Apply(bank.Transfer("alice", "bob", 30)))
	fmt.Println(b.Apply(bank.Transfer("alice", "bob", 80)))

	var replica bank.Bank
	if err := replica.Restore(b.Snapshot()); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(replica.Read(bank.GetBalance("bob")))
	// Output:
	// ok 100
	// refused already-paid
	// ok 70 30
	// refused insufficient-balance 70
	// ok 30
}
