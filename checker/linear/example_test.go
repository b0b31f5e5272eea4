package linear_test

import (
	"fmt"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/impl/kv"
)

// A cluster serves a stale read: a write was acknowledged before the read was invoked.
func ExampleCertificate() {
	r := linear.NewRecorder(linear.Header{Machine: "kv", Initial: kv.New().Snapshot(), Nodes: []string{"N1", "N2"}})
	r.Call(1*time.Millisecond, 1, 1, "N1", kv.Put("x", "new"))
	r.Decided(2*time.Millisecond, 1, 1, 1, kv.Put("x", "new"))
	r.Return(3*time.Millisecond, 1, 1, "N1", "ok new", 1)
	r.Call(4*time.Millisecond, 2, 1, "N2", kv.Get("x"))
	r.Decided(5*time.Millisecond, 2, 2, 1, kv.Get("x"))
	r.Return(6*time.Millisecond, 2, 1, "N2", "refused unknown-key x", 2)

	history := r.History()
	if err := linear.Validate(history); err != nil {
		fmt.Println(err)
	}
	verdict, bad := linear.Certificate(history, linear.Options{})
	fmt.Println(verdict)
	fmt.Println(bad)
	// Output:
	// violation
	// history:7: rule "output" is broken in slot 2
	//   operation  client 2 seq 1 "get x" -> "refused unknown-key x" (slot 2)
	//   expected   "ok new"
	//   found      "refused unknown-key x"
}

// tickets models a counter that hands out increasing numbers.
type tickets int

func (t *tickets) Apply(string) string { *t++; return fmt.Sprint(int(*t)) }
func (t *tickets) Snapshot() string    { return fmt.Sprint(int(*t)) }

func (t *tickets) Restore(snapshot string) error {
	_, err := fmt.Sscan(snapshot, (*int)(t))
	return err
}

// Two clients of a custom system got the same ticket. The history needs no slots.
func ExampleDefine() {
	linear.Define("tickets", func() linear.Machine { return new(tickets) })

	r := linear.NewRecorder(linear.Header{Machine: "tickets", Initial: "0"})
	for range 2 {
		client := r.Client("")
		client.Call("take")
		client.Return("1") // the system's actual response
	}

	report, err := linear.Check(r.History(), linear.Options{})
	if err != nil {
		fmt.Println(err)
	}
	fmt.Println(report.Verdict)
	fmt.Println(report.Counterexample)
	fmt.Println(report.Smallest)
	// Output:
	// violation
	// history:5: no order explains this response
	//   client 2    take -> 1
	//   expected    2, from the state 1
	// the smallest part that shows it, checked from the initial state 0:
	//   line 2-3         client 1    take -> 1
	//   line 4-5         client 2    take -> 1
}
