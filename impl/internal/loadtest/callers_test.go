package loadtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

type method func(ctx context.Context, input string) (string, error)

// An endpoint is what some callers of a class use.
type endpoint struct{ write, read method }

// endpointsOf returns one endpoint for each node of a class, or one client for all.
func (c *cluster) endpointsOf(class *class) (endpoints []endpoint) {
	client := &httpapi.Client{Cluster: "load", HTTP: c.http}
	for _, digit := range class.at {
		id := paxos.NodeID(digit - '0')
		switch url := "http://" + addressOf(id); class.via {
		case "member":
			endpoints = append(endpoints, endpoint{c.member(id).Invoke, class.readAt(c.member(id))})
		case "http":
			endpoints = append(endpoints, endpoint{c.post(url + "/execute"), c.post(url + "/read")})
		case "client":
			client.Endpoints = append(client.Endpoints, url)
			endpoints = []endpoint{{client.Execute, client.Read}}
		}
	}
	return endpoints
}

func (c *class) readAt(m *member.Member) method {
	if c.within == 0 {
		return m.Read
	}
	return func(ctx context.Context, query string) (string, error) { return m.ReadWithin(ctx, query, c.within) }
}

// post sends plain requests, which state no deadline.
func (c *cluster) post(url string) method {
	return func(ctx context.Context, input string) (string, error) {
		request, err := http.NewRequestWithContext(ctx, "POST", url, strings.NewReader(`{"input":"`+input+`"}`))
		if err != nil {
			return "", err
		}
		response, err := c.http.Do(request)
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return string(body), err
	}
}

// hedged repeats a slow call by a second method, and cancels the loser.
func hedged(first, second method, after time.Duration) method {
	return func(ctx context.Context, input string) (string, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		results := make(chan error, 2)
		send := func(m method) {
			_, err := m(ctx, input)
			results <- err
		}
		go send(first)
		defer time.AfterFunc(after, func() { send(second) }).Stop()
		return "", <-results
	}
}

// An outcome is what a class has got.
type outcome struct {
	mu       sync.Mutex
	served   int   // the successes from workload.skip to the end of the run
	bySecond []int // all successes until then, in the last run

	// These are of the calls that began after workload.skip.
	latencies []time.Duration
	failed    int
	lastError error
}

// offer runs the callers of a class, and returns when all their calls have ended.
func (c *cluster) offer(ctx context.Context, index int, o *outcome) {
	class := c.classes[index]
	input := fmt.Sprint(index, " ", strings.Repeat("x", class.size))
	o.bySecond = make([]int, (c.length-1)/time.Second+1)
	c.sleepUntil(class.from)

	var callers sync.WaitGroup
	endpoints := c.endpointsOf(class)
	for i, e := range endpoints {
		if next := endpoints[(i+1)%len(endpoints)]; class.hedge > 0 {
			e = endpoint{hedged(e.write, next.write, class.hedge), hedged(e.read, next.read, class.hedge)}
		}
		random := rand.New(rand.NewPCG(uint64(index), uint64(i)))
		choose := func(random *rand.Rand) method {
			if random.Float64() < class.reads {
				return e.read
			}
			return e.write
		}
		start := func(m method) { callers.Go(func() { c.call(ctx, class, m, input, o) }) }

		for range class.workers {
			own := rand.New(rand.NewPCG(random.Uint64(), 0))
			callers.Go(func() {
				for ; c.elapsed() < class.to; time.Sleep(class.think) {
					if class.pause > 0 {
						time.Sleep(time.Duration(own.ExpFloat64() * float64(class.pause)))
					}
					c.call(ctx, class, choose(own), input, o)
				}
			})
		}
		for range class.burst {
			start(choose(random))
		}
		callers.Go(func() {
			for class.rate > 0 && c.elapsed() < class.to {
				start(choose(random))
				time.Sleep(time.Duration(random.ExpFloat64() / class.rate * float64(time.Second)))
			}
		})
	}
	callers.Wait()
}

func (c *cluster) call(ctx context.Context, class *class, m method, input string, o *outcome) {
	const firstBackoff = 50 * time.Millisecond
	began := c.elapsed()
	err := class.try(ctx, m, input)
	for retries := 0; err != nil && retries < class.tries-1; retries++ {
		time.Sleep(firstBackoff << retries)
		err = class.try(ctx, m, input)
	}
	o.record(c.workload, began, c.elapsed(), err)
}

func (c *class) try(ctx context.Context, m method, input string) error {
	var cancel context.CancelFunc
	if c.deadline > 0 {
		ctx, cancel = context.WithTimeout(ctx, c.deadline)
		defer cancel()
	}
	if c.hangUp > 0 {
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer time.AfterFunc(c.hangUp, cancel).Stop()
	}

	_, err := m(ctx, input)
	if err != nil && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond) // a worker that is refused at once would stop the clock
	}
	return err
}

func (o *outcome) record(w *workload, began, ended time.Duration, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil && ended < w.length {
		o.bySecond[ended/time.Second]++
		if ended >= w.skip {
			o.served++
		}
	}

	switch {
	case began < w.skip:
	case err == nil:
		o.latencies = append(o.latencies, ended-began)
	default:
		o.failed++
		o.lastError = err
	}
}
