package kv_test

import (
	"fmt"

	"multipaxos/impl/kv"
)

// Two clients race for a lock with compare-and-set. Only the first succeeds.
func Example() {
	s := kv.New()
	fmt.Println(s.Apply(kv.Put("lock", "free")))
	fmt.Println(s.Apply(kv.CAS("lock", "free", "alice")))
	fmt.Println(s.Apply(kv.CAS("lock", "free", "bob")))
	fmt.Println(s.Read(kv.Get("lock")))
	fmt.Println(s.Snapshot())
	// Output:
	// ok free
	// ok alice
	// refused mismatch alice
	// ok alice
	// kv 1 lock=alice
}
