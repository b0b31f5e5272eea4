//go:build unix

package nodes

import (
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// An elector campaigns after a random timeout, and asks its peers in parallel.
type elector struct {
	*Host
	mu    sync.Mutex
	state *ballot
	leads bool
	done  chan struct{}
}

type ballot struct{ term, vote int }

// startElector returns the Start function of an election. Without durable votes it is wrong.
func startElector(durable bool) func(*Host) Server {
	return func(h *Host) Server {
		if h.Disk == nil || !durable {
			h.Disk = new(ballot)
		}
		e := &elector{Host: h, state: h.Disk.(*ballot), done: make(chan struct{})}
		go func() {
			for {
				select {
				case <-time.After(time.Second + time.Duration(rand.Int63n(int64(time.Second)))):
					e.campaign()
				case <-e.done:
					return
				}
			}
		}()
		return e
	}
}

func (e *elector) campaign() {
	e.mu.Lock()
	defer e.mu.Unlock()
	term := e.state.term + 1
	*e.state, e.leads = ballot{term, e.ID}, false
	for peer := 1; peer <= e.Size; peer++ {
		go func() {
			var granted bool
			if peer != e.ID && e.Call(peer, "vote", term, &granted, time.Second) == nil && granted {
				e.mu.Lock()
				defer e.mu.Unlock()
				e.leads = e.leads || e.state.term == term
			}
		}()
	}
}

func (e *elector) Serve(m *Message) {
	var term int
	m.Decode(&term)
	e.mu.Lock()
	defer e.mu.Unlock()
	if term > e.state.term {
		*e.state, e.leads = ballot{term, m.From}, false
	}
	m.Reply(*e.state == ballot{term, m.From})
}

func (e *elector) Do(order string) bool {
	fmt.Println("a library may print")
	switch verb, name, _ := strings.Cut(order, " "); verb {
	case "explode":
		go panic("in a goroutine")
	case "exit":
		os.Exit(7)
	case "binary":
		e.Send(2, "text", "\xff")
	case "write": // The file holds the value, and the write takes a second.
		time.Sleep(time.Second / 2)
		exitOn(os.WriteFile(filepath.Join(e.Dir(), "value"), []byte(name), 0o600))
		e.Return(name, OK)
	case "read":
		value, _ := os.ReadFile(filepath.Join(e.Dir(), "value"))
		e.Return(name, string(value))
	case "call": // It ends at once when the connection breaks.
		e.leads = e.Call(2, "vote", 0, new(bool), time.Hour) == ErrNoReply
	default:
		return false
	}
	return true
}

func (e *elector) Status() Status { return Status{Leads: e.leads, Term: uint64(e.state.term)} }
func (e *elector) Stop()          { close(e.done) }

func TestServers(t *testing.T) {
	election := []string{"N1 tick", "N2 tick"}
	for _, m := range []Model{
		{Name: "forgets", Size: 3, Start: startElector(false), May: append(election, "N3 crash"),
			Finds: "election safety: N1 and N2 both lead in term 1"},
		{Name: "remembers", Size: 3, May: append(election, "N3 crash")},
		{Name: "panics", Size: 1, May: []string{"N1 explode"}, Finds: "panic: in a goroutine"},
		{Name: "stores", Size: 1, Workload: Register, Crashes: 1, May: []string{"N1 write x", "N1 sleep 600ms", "N1 read a"}},
		{Name: "reconnects", Size: 2, TCP: true, Before: []string{"N2 crash"}, May: []string{"N1 call", "N1 reconnect N2"},
			Sometimes: map[string]func([]Node) bool{"the call fails": func(all []Node) bool { return all[0].Status().Leads }}},
	} {
		if m.Once = true; m.Start == nil {
			m.Start = startElector(true)
		}
		t.Run(m.Name, func(t *testing.T) { Test(t, m) })
	}
}

func TestLongServerErrors(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for order, want := range map[string]string{
		"exit":       "ended unexpectedly (exit status 7)",
		"binary":     "a string is not valid UTF-8",
		"sleep long": `invalid duration "long"`,
		"dance":      `no run took "N1 dance"`,
	} {
		m := Model{Name: order, Size: 1, Once: true, Start: startElector(true), May: []string{"N1 " + order}}
		if serveIfChild(t, m) {
			continue
		}
		c := &command{stdout: t.Output(), childArgs: testArgs(t)}
		_, err := c.run(t.Context(), m)
		require.ErrorContains(t, err, want)
	}
}
