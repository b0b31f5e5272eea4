package batch_test

import (
	"fmt"
	"log"
	"strconv"

	"multipaxos/impl/batch"
	"multipaxos/impl/kv"
)

// A client opens a session and sends two commands in one batch. It then retries the second, and
// gets the cached response: executed again, the compare-and-set would fail.
func Example() {
	m := batch.New(kv.New())

	// In a cluster, the encoded batch is the proposal of one slot, and every replica applies it.
	apply := func(commands ...batch.Command) []batch.Answer {
		answers, err := batch.Answers(m.Apply(batch.Encode(commands)), len(commands))
		if err != nil {
			log.Fatal(err)
		}
		return answers
	}

	session, err := strconv.ParseUint(apply(batch.Command{})[0].Output, 10, 64)
	if err != nil {
		log.Fatal(err)
	}
	put := batch.Command{Session: session, Seq: 1, Low: 1, Input: kv.Put("x", "1")}
	cas := batch.Command{Session: session, Seq: 2, Low: 1, Input: kv.CAS("x", "1", "2")}
	for _, answer := range apply(put, cas) {
		fmt.Println(answer.Output)
	}

	fmt.Println("retry:", apply(cas)[0].Output)
	fmt.Println("executed:", m.Executed())
	// Output:
	// ok 1
	// ok 2
	// retry: ok 2
	// executed: 2
}
