// Package datatypes has the sequential models against which the histories of other systems are
// checked: registers, counters, sets, queues, locks, key-value stores, transactions and Jepsen's
// bank.
//
// A [Store] implements all but the bank, because they differ mainly in how their operations name
// keys. [Accounts] is the bank. This project's own bank and key-value store have other responses,
// and their models are in package sequential.
package datatypes

import "multipaxos/checker/linear/internal/semantics"

// Models returns the models, by the names that the header of a history uses.
func Models() map[string]semantics.Model {
	return map[string]semantics.Model{
		"register":        storeModel(OneValue),
		"cas-register":    storeModel(OneValue),
		"counter":         storeModel(OneValue),
		"set":             storeModel(OneValue),
		"queue":           storeModel(OneValue),
		"store":           storeModel(ByKey),
		"transactions":    storeModel(InTransactions),
		"unordered-queue": storeModel(ByElement),
		"bag":             storeModel(InBag),
		"mutex":           mutexModel(),
		"accounts":        accountsModel(false),
		"accounts-debts":  accountsModel(true),
	}
}

func storeModel(l Layout) semantics.Model {
	m := semantics.Model{
		Restore:       func(snapshot string) (semantics.State, error) { return restoreStore(l, snapshot) },
		Knows:         l.knows,
		ReadOnly:      l.ReadOnly,
		IsRefusal:     isRefusal,
		ValueAccesses: l.ValueAccesses,
		SpansKeys:     l == InTransactions,
	}
	if l.keyed() {
		m.Keys = l.keys
	}
	return m
}

func mutexModel() semantics.Model {
	return semantics.Model{
		Restore:   func(snapshot string) (semantics.State, error) { return restoreStore(Lock, snapshot) },
		Knows:     Lock.knows,
		ReadOnly:  func(string) bool { return false },
		IsRefusal: isRefusal,
	}
}

func accountsModel(allowsDebts bool) semantics.Model {
	return semantics.Model{
		Restore:   func(snapshot string) (semantics.State, error) { return RestoreAccounts(snapshot, allowsDebts) },
		Knows:     knowsTransfer,
		ReadOnly:  func(input string) bool { return input == "read" },
		IsRefusal: isRefusal,
	}
}
