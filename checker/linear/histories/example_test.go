package histories_test

import (
	"fmt"
	"log"

	"multipaxos/checker/linear"
	"multipaxos/checker/linear/histories"
)

// A Jepsen history of a register, in which the last read returns an overwritten value.
func Example() {
	const edn = `{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :write, :value 2}
{:process 0, :type :ok, :f :write, :value 2}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 1}
`
	file, err := histories.Parse("history.edn", []byte(edn), histories.Options{}) // or histories.Read(path, ...)
	if err != nil {
		log.Fatal(err)
	}
	report, err := file.Judge(linear.Options{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(file.Model, report.Verdict)
	fmt.Println(report.Counterexample)
	// Output:
	// register violation
	// history.edn:6: no order explains this response
	//   client 1    read -> 1
	//   expected    2
}
