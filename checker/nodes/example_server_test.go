//go:build unix

package nodes_test

import (
	"sync/atomic"
	"testing"
	"time"

	"multipaxos/checker/nodes"
	"multipaxos/internal/testutil/testenv"
)

// An elector votes once, and campaigns after a second if it has not.
type elector struct {
	host  *nodes.Host
	voted *atomic.Bool // on disk
	leads atomic.Bool
	timer *time.Timer
}

func startElector(h *nodes.Host) nodes.Server {
	if h.Disk == nil { // Disk keeps its value in a crash.
		h.Disk = new(atomic.Bool)
	}
	e := &elector{host: h, voted: h.Disk.(*atomic.Bool)}
	e.timer = time.AfterFunc(time.Second, func() {
		if !e.voted.Swap(true) {
			h.Send(3, "request", nil) // With its own vote, that of N3 is a majority.
		}
	})
	return e
}

func (e *elector) Serve(m *nodes.Message) {
	if m.Kind == "grant" {
		e.leads.Store(true)
	} else if !e.voted.Swap(true) {
		e.host.Send(m.From, "grant", nil)
	}
}

func (e *elector) Do(order string) bool { return false } // The checker carries out tick and crash.
func (e *elector) Status() nodes.Status { return nodes.Status{Leads: e.leads.Load()} }
func (e *elector) Stop()                { e.timer.Stop() }

var election = nodes.Model{
	Name: "election", Size: 3, Start: startElector, Once: true,
	May: []string{"N1 tick", "N2 tick", "N3 crash"},
}

// The election is safe. If each start replaces the disk, the checker finds two leaders.
func TestLongManualServer(t *testing.T) {
	testenv.Need(t, testenv.CI)
	nodes.Test(t, election)

	forgetful := election
	forgetful.Name, forgetful.Finds = "forgetful", "election safety"
	forgetful.Start = func(h *nodes.Host) nodes.Server {
		h.Disk = nil
		return startElector(h)
	}
	nodes.Test(t, forgetful)
}
