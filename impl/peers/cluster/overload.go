package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// This file measures goodput: the writes per second that succeed within their deadline, while
// callers arrive at a rate that does not depend on the responses.

const (
	// Deadline is how long a caller waits under the operation overload. It is five of this library's
	// leader timeouts.
	Deadline = time.Second
	// MaxApply keeps the deadline at twenty times an idle call.
	MaxApply = Deadline / 25
	// DefaultOffers are the offered loads, as multiples of the capacity.
	DefaultOffers = "0.5,0.9,1.2,2,4"

	// settleTime precedes each measurement. Until a queue has outgrown the deadline, even a system
	// that will collapse does well.
	settleTime    = 2 * Deadline
	recoveryOffer = 0.5
	maxOffer      = 10
)

// An ImpatientClient is a Node that can be measured under overload.
type ImpatientClient interface {
	// TryWrite is like Write, but does not repeat a rejected request, and passes on as much of ctx
	// as the system takes. It may keep the slice.
	TryWrite(ctx context.Context, command []byte) error
}

// Work stands for the time that a state machine takes. It sleeps, because the nodes share the
// machine's processors.
type Work struct {
	PerCommand time.Duration
	owed       time.Duration // negative after a sleep that was too long
}

// Do takes PerCommand for each command, on average.
func (w *Work) Do(commands int) {
	if w.owed += time.Duration(commands) * w.PerCommand; w.owed >= time.Millisecond {
		start := time.Now()
		time.Sleep(w.owed)
		w.owed -= time.Since(start)
	}
}

// ParseOffers parses a comma-separated list of offered loads, and sorts it.
func ParseOffers(list string) (offers []float64, err error) {
	for text := range strings.SplitSeq(list, ",") {
		offer, err := strconv.ParseFloat(text, 64)
		if inRange := offer > 0 && offer <= maxOffer; err != nil || !inRange {
			return nil, fmt.Errorf("offered load %q is not above 0 and at most %d times the capacity", text, maxOffer)
		}
		offers = append(offers, offer)
	}
	slices.Sort(offers)
	return slices.Compact(offers), nil
}

// measureOverload finds the capacity with patient clients. It then reports a row for each offered
// load, and one for the recovery from the last.
func (c *cluster) measureOverload(ctx context.Context, s System, load Load, offers []float64,
	report func(Row) error) error {
	// A tenth of the deadline's work is enough to keep the state machine busy.
	patient := Load{Op: "write", Size: load.Size, For: load.For, Clients: fillClients}
	if load.Apply > 0 && !s.FixedApply {
		patient.Clients = min(max(int(Deadline/10/load.Apply), 4), fillClients)
	}
	capacity, err := c.measure(ctx, patient)
	if err != nil {
		return fmt.Errorf("measuring the capacity: %w", err)
	}

	leader, err := c.awaitLeader()
	if err != nil {
		return err
	}
	m := measurement{c, leader}

	always := func(_, _ sample) bool { return true }
	for i, offer := range append(slices.Clone(offers), recoveryOffer) {
		load.PerSecond = offer * capacity.Rate
		if _, _, err := m.phase(ctx, request{Offer: &load}, settleTime, settleTime, always); err != nil {
			return err
		}
		first, last, err := m.phase(ctx, request{}, load.For, load.For, always)
		if err != nil {
			return err
		}

		seconds := last.at.Sub(first.at).Seconds()
		row := Row{Op: load.Op, Size: load.Size, Apply: load.Apply, Offer: offer, Recovery: i == len(offers),
			Capacity: capacity.Rate, Seconds: seconds, Rate: float64(last.completed-first.completed) / seconds}
		if err := report(row); err != nil {
			return err
		}
	}
	return nil
}

// arrivals starts a call at even intervals, each on a goroutine of its own.
type arrivals struct {
	stop   func() // does not wait for the calls, which a system may hold for minutes
	inTime atomic.Int64
}

func startArrivals(l Load, client ImpatientClient) *arrivals {
	ctx, cancel := context.WithCancel(context.Background())
	a := &arrivals{stop: cancel}
	random := rand.NewChaCha8([32]byte{})
	go func() {
		start := time.Now()
		for n := uint64(0); ctx.Err() == nil; n++ {
			due := start.Add(time.Duration(float64(n) / l.PerSecond * float64(time.Second)))
			time.Sleep(time.Until(due))

			command := make([]byte, l.Size)
			_, _ = random.Read(command) // never fails
			binary.BigEndian.PutUint64(command, n%fillClients<<(64-8*KeySize)|n)
			// If this loop falls behind, that must not extend the deadline.
			go a.call(client, command, due.Add(Deadline))
		}
	}()
	return a
}

func (a *arrivals) call(client ImpatientClient, command []byte, deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if client.TryWrite(ctx, command) == nil && time.Now().Before(deadline) {
		a.inTime.Add(1)
	}
}
