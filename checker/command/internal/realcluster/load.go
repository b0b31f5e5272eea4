package realcluster

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"multipaxos/checker/linear"
	"multipaxos/impl/bank"
	"multipaxos/impl/httpapi"
	"multipaxos/internal/system/pki"
)

// A load is a set of clients and their history. Each client has one operation in flight.
type load struct {
	cluster  *Cluster
	teller   ed25519.PrivateKey
	initial  bank.Bank // the state before the first operation
	cancel   context.CancelFunc
	clients  sync.WaitGroup
	stopping chan struct{}
	large    atomic.Int64 // how many large commands the first client is still to send

	mu           sync.Mutex
	start        time.Time
	history      *linear.Recorder
	responses    int
	lastResponse time.Duration
	longestStall time.Duration // the longest gap between responses since takeLongestStall
	deposited    int64
	err          error
}

const (
	thinkTime   = 20 * time.Millisecond // between a response and the client's next operation
	accounts    = 10
	finalReader = 1_000_000 // the ID of the client that reads all accounts at the end
)

// paddingAccounts matches the accounts that only enlarge the state. The history omits them, because
// the linearizability checker keeps thousands of states.
var paddingAccounts = regexp.MustCompile(` 0\d{63}=1`)

func (c *Cluster) startLoad(ctx context.Context, clients int) (l *load, err error) {
	l = &load{cluster: c, stopping: make(chan struct{}), start: time.Now()}
	keyFile := filepath.Join(c.Dir, "keys", "teller.key")
	if l.teller, err = pki.ReadKey[ed25519.PrivateKey](keyFile, x509.ParsePKCS8PrivateKey); err != nil {
		return nil, err
	}
	initial, err := c.snapshot(ctx)
	if err == nil {
		err = l.initial.Restore(initial)
	}
	if err != nil {
		return nil, err
	}
	l.history = linear.NewRecorder(linear.Header{Machine: "bank",
		Initial: paddingAccounts.ReplaceAllString(initial, "")})
	ctx, l.cancel = context.WithCancel(ctx)
	for id := range clients {
		l.clients.Go(func() { l.runClient(ctx, id) })
	}
	return l, nil
}

func (c *Cluster) snapshot(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	return (&httpapi.Client{Endpoints: c.urls, HTTP: c.http}).Snapshot(ctx)
}

// runClient runs operations until the load stops. Clients start at different nodes.
func (l *load) runClient(ctx context.Context, id int) {
	c := &httpapi.Client{Endpoints: slices.Concat(l.cluster.urls[id%3:], l.cluster.urls[:id%3]), HTTP: l.cluster.http}
	for seq := uint64(1); ; seq++ {
		if err := l.call(ctx, c.Execute, uint64(id+1), seq, l.nextOperation(id)); err != nil {
			l.mu.Lock()
			l.err = fmt.Errorf("client %d: %w", id+1, err)
			l.mu.Unlock()
			return
		}
		select {
		case <-l.stopping:
			return
		case <-time.After(thinkTime):
		}
	}
}

func account(client int) string { return fmt.Sprintf("account-%d", client%accounts+1) }

// nextOperation returns mostly transfers. A large command is one that the bank rejects.
func (l *load) nextOperation(id int) string {
	if id == 0 && l.large.Add(-1) >= 0 {
		return strings.Repeat("x", largeCommand)
	}
	if rand.IntN(4) == 0 {
		return bank.GetBalance(account(rand.IntN(accounts)))
	}
	return l.nextWrite(id)
}

// nextWrite returns a deposit to the client's account, or a transfer from it.
func (l *load) nextWrite(id int) string {
	if rand.IntN(3) == 0 {
		return l.deposit(account(id), int64(1+rand.IntN(100)))
	}
	return bank.Transfer(account(id), account(id+1+rand.IntN(accounts-1)), int64(1+rand.IntN(50)))
}

// deposit signs a deposit in the bank's format. That is format 1 if the old binary of a rolling
// upgrade has created the bank so.
func (l *load) deposit(account string, amount int64) string {
	if l.initial.RequiresSerials() {
		return bank.Deposit(l.teller, account, amount)
	}
	return bank.DepositWithoutSerial(l.teller, account, amount)
}

// A sendFunc is the Execute or Read method of a client.
type sendFunc func(ctx context.Context, input string) (output string, err error)

// call runs an operation and records it in the history.
func (l *load) call(ctx context.Context, send sendFunc, client, seq uint64, input string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*waitTimeout)
	defer cancel()
	l.record(func(at time.Duration) { l.history.Call(at, client, seq, "", input) })
	output, err := send(ctx, input)
	l.record(func(at time.Duration) {
		if err != nil {
			l.history.Abandon(at, client, seq)
			return
		}
		l.history.Return(at, client, seq, "", output, 0)
		l.responses++
		l.longestStall, l.lastResponse = max(l.longestStall, at-l.lastResponse), at
		if op, _ := bank.Parse(input); op.Verb == bank.VerbDeposit && strings.HasPrefix(output, "ok ") {
			l.deposited += op.Amount
		}
	})
	return err
}

func (l *load) record(event func(at time.Duration)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	event(time.Since(l.start))
}

func (l *load) note(n *Node, kind, text string) {
	l.record(func(at time.Duration) { l.history.Note(at, n.Name, kind, text) })
}

// takeLongestStall returns the longest time without any response since its last call.
func (l *load) takeLongestStall() (stall time.Duration) {
	l.record(func(at time.Duration) { stall, l.longestStall, l.lastResponse = l.longestStall, 0, at })
	return stall
}

func (l *load) responseCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.responses
}

// awaitResponses waits for n more responses.
func (l *load) awaitResponses(ctx context.Context, n int) error {
	deadline := time.Now().Add(waitTimeout)
	for before := l.responseCount(); l.responseCount() < before+n; time.Sleep(5 * time.Millisecond) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("clients got only %d of %d responses within %v", l.responseCount()-before, n, waitTimeout)
		}
	}
	return nil
}

// stopAndVerify stops the clients and reads all accounts, so that the history shows the effect of
// every operation. It then checks that no money was created or lost.
func (l *load) stopAndVerify(ctx context.Context) error {
	close(l.stopping)
	l.clients.Wait()
	c := &httpapi.Client{Endpoints: l.cluster.urls, HTTP: l.cluster.http}
	for i := range accounts {
		if err := l.call(ctx, c.Execute, finalReader, uint64(i+1), bank.GetBalance(account(i))); err != nil {
			return errors.Join(l.err, err)
		}
	}
	return errors.Join(l.err, l.checkTotal(ctx))
}

func (l *load) checkTotal(ctx context.Context) error {
	snapshot, err := l.cluster.snapshot(ctx)
	if err != nil {
		return err
	}
	var final bank.Bank
	if err := final.Restore(snapshot); err != nil {
		return err
	}
	before, _ := l.initial.Total()
	if after, _ := final.Total(); after != before+l.deposited {
		return fmt.Errorf("total balance: got %d, want %d + %d in deposits", after, before, l.deposited)
	}
	return nil
}

// close cancels the clients and writes the history.
func (l *load) close() error {
	l.cancel()
	l.clients.Wait()
	h := l.history.History()
	h.Nodes = l.cluster.names
	return linear.WriteFile(filepath.Join(l.cluster.Dir, "history.ndjson"), h)
}
