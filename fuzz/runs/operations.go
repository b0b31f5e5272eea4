package runs

import (
	"math/rand/v2"
	"sync"

	gofuzz "github.com/google/gofuzz"

	"multipaxos/impl/bank"
	"multipaxos/impl/sim"
	"multipaxos/impl/workload"
)

// This file generates the clients' operations in a run from acts. Shrinking removes some acts,
// which changes the order in which the clients call. If the clients shared one random source, each
// removal would also change their operations. So every client has a source of its own, seeded from
// Cluster.Seed, or follows its script in Cluster.Calls.

// An operationSource gives the clients of one run their operations.
type operationSource struct {
	Cluster
	workload workload.Workload
	choosers []*operationChooser // by client; nil until its first call
	issued   [MaxClients]int     // number of scripted calls made, by client
}

func newOperationSource(c Cluster, w workload.Workload) *operationSource {
	return &operationSource{Cluster: c, workload: w, choosers: make([]*operationChooser, c.Clients)}
}

// next returns the client's next operation. The clients that a run adds at its end only read.
func (s *operationSource) next(_ sim.Chooser, client int) string {
	if client >= s.Clients {
		return s.workload.Read
	}
	if s.Calls != nil {
		if client >= len(s.Calls) || s.issued[client] == len(s.Calls[client]) {
			return s.workload.Read
		}
		n := s.issued[client]
		s.issued[client]++
		return s.Calls[client][n].input(client, n)
	}
	if s.choosers[client] == nil {
		s.choosers[client] = newOperationChooser(s.Seed*MaxClients + uint64(client))
	}
	return s.workload.Next(s.choosers[client], client)
}

// An operationChooser is the sim.Chooser from which the workload draws one client's operations.
type operationChooser struct {
	source gofuzz.Continue

	// variety limits each choice among a few alternatives, such as accounts, keys or values. The
	// less variety the clients have, the more their operations conflict.
	variety int
}

// maxVariety is the largest number of alternatives to which variety applies.
const maxVariety = 8

// fuzzers fill an operationChooser with a random source and a random variety. They are reused,
// because creating a gofuzz.Fuzzer takes longer than running ten operations.
var fuzzers = sync.Pool{New: func() any {
	return gofuzz.NewWithSeed(0).Funcs(func(d *operationChooser, c gofuzz.Continue) {
		d.source = c
		d.variety = 1 + c.Intn(maxVariety)
	})
}}

func newOperationChooser(seed uint64) *operationChooser {
	fuzzer := fuzzers.Get().(*gofuzz.Fuzzer)
	defer fuzzers.Put(fuzzer)
	d := &operationChooser{}
	fuzzer.RandSource(pcgSource{rand.NewPCG(seed, 0)}).Fuzz(d)
	return d
}

func (d *operationChooser) Choose(n int) int {
	if n <= maxVariety {
		n = min(n, d.variety)
	}
	return d.source.Intn(n)
}

// pcgSource adapts PCG, which is cheap to seed, to the rand.Source that gofuzz takes.
type pcgSource struct{ *rand.PCG }

func (q pcgSource) Int63() int64 { return int64(q.Uint64() >> 1) }

func (q pcgSource) Seed(s int64) { q.PCG.Seed(uint64(s), 0) }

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

// CallsOf returns the calls with these names. Run.Validate rejects those that are unknown.
func CallsOf(names []string) (calls []Call) {
	for _, name := range names {
		calls = append(calls, Call(name))
	}
	return calls
}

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
