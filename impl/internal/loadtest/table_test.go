package loadtest

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

// This file reads a line of testdata/workloads.txt, which says what the fields mean.

type workload struct {
	name                         string
	nodes, runs                  int
	length, skip, timeout, fsync time.Duration
	diskRate, uplink, spread     float64
	control                      bool
	roundTrips                   perLink[time.Duration]
	rates                        perLink[float64]
	events                       []event
	classes                      []*class

	maxElections, minUnready, maxUnready, leader int
	maxTraffic, maxAllocated                     float64
	minHeld, maxHeld                             time.Duration
}

// A class is a group of like callers.
type class struct {
	at, via                                 string
	workers, burst, size, output, tries     int
	rate, reads                             float64
	cost, deadline, hangUp, from, to, think time.Duration
	hedge, pause, within                    time.Duration

	minServed, maxServed, maxFailed float64
	maxMedian, maxLatency           time.Duration
}

type event struct {
	at, length time.Duration
	kind       string
	node       paxos.NodeID
}

// perLink has a value for all links under "", for those of a node under "3", and for one under "12".
type perLink[T any] map[string]T

func (p perLink[T]) of(a, b paxos.NodeID) T {
	low, high := strconv.Itoa(int(min(a, b))), strconv.Itoa(int(max(a, b)))
	for _, key := range []string{low + high, low, high} {
		if value, ok := p[key]; ok {
			return value
		}
	}
	return p[""]
}

func (p perLink[T]) setter(parse func(string) (T, error)) func(string) error {
	return func(text string) (err error) {
		value, links, _ := strings.Cut(text, "@")
		for key := range strings.SplitSeq(links, ",") {
			p[key], err = parse(value)
		}
		return err
	}
}

func parseWorkload(line string) (*workload, error) {
	parts := strings.Split(line, "|")
	name, settings, _ := strings.Cut(parts[0], " ")
	w := &workload{name: name, roundTrips: perLink[time.Duration]{"": time.Millisecond},
		rates: perLink[float64]{"": 1000}}

	var f flag.FlagSet
	f.IntVar(&w.nodes, "nodes", 3, "")
	f.IntVar(&w.runs, "runs", 1, "")
	f.DurationVar(&w.length, "for", 8*time.Second, "")
	f.DurationVar(&w.skip, "skip", 0, "")
	f.DurationVar(&w.timeout, "timeout", 0, "")
	f.DurationVar(&w.fsync, "fsync", time.Millisecond, "")
	f.Float64Var(&w.spread, "spread", 0, "")
	f.Float64Var(&w.diskRate, "disk", math.Inf(1), "")
	f.Float64Var(&w.uplink, "uplink", 0, "")
	f.BoolVar(&w.control, "control", true, "")
	f.Func("rtt", "", w.roundTrips.setter(time.ParseDuration))
	f.Func("mbit", "", w.rates.setter(func(s string) (float64, error) { return strconv.ParseFloat(s, 64) }))
	for _, kind := range []string{"cut", "mute", "stop", "roll", "lead"} {
		f.Func(kind, "", func(text string) error { return w.addEvent(kind, text) })
	}
	f.IntVar(&w.maxElections, "elections<", 0, "")
	f.IntVar(&w.maxUnready, "unready<", 0, "")
	f.IntVar(&w.minUnready, "unready>", 0, "")
	f.IntVar(&w.leader, "leader", 0, "")
	f.Float64Var(&w.maxTraffic, "traffic<", math.Inf(1), "")
	f.Float64Var(&w.maxAllocated, "allocated<", math.Inf(1), "")
	f.DurationVar(&w.minHeld, "held>", 0, "")
	f.DurationVar(&w.maxHeld, "held<", math.MaxInt64, "")
	err := setAll(&f, settings)

	for _, part := range parts[1:] {
		err = errors.Join(err, w.addClass(part))
	}
	return w, err
}

func (w *workload) addClass(settings string) error {
	c := new(class)
	w.classes = append(w.classes, c)

	var f flag.FlagSet
	f.StringVar(&c.at, "at", "1", "")
	f.StringVar(&c.via, "via", "member", "")
	f.IntVar(&c.workers, "workers", 0, "")
	f.IntVar(&c.burst, "burst", 0, "")
	f.Float64Var(&c.rate, "rate", 0, "")
	f.Float64Var(&c.reads, "reads", 0, "")
	f.DurationVar(&c.within, "within", 0, "")
	f.IntVar(&c.size, "size", 100, "")
	f.IntVar(&c.output, "output", 2, "")
	f.DurationVar(&c.cost, "cost", 0, "")
	f.DurationVar(&c.deadline, "deadline", 0, "")
	f.DurationVar(&c.hangUp, "hangup", 0, "")
	f.DurationVar(&c.hedge, "hedge", 0, "")
	f.IntVar(&c.tries, "tries", 1, "")
	f.DurationVar(&c.from, "from", 0, "")
	f.DurationVar(&c.to, "to", w.length, "")
	f.DurationVar(&c.think, "think", 0, "")
	f.DurationVar(&c.pause, "pause", 0, "")
	f.Float64Var(&c.minServed, "served>", 0, "")
	f.Float64Var(&c.maxServed, "served<", math.Inf(1), "")
	f.Float64Var(&c.maxFailed, "failed<", 100, "")
	f.DurationVar(&c.maxMedian, "median<", math.MaxInt64, "")
	f.DurationVar(&c.maxLatency, "slowest<", math.MaxInt64, "")
	return setAll(&f, settings)
}

// addEvent takes NODE@TIME, or NODE@TIME+LENGTH.
func (w *workload) addEvent(kind, text string) error {
	node, times, _ := strings.Cut(text, "@")
	start, duration, _ := strings.Cut(times, "+")
	id, errOfNode := strconv.Atoi(node)
	at, errOfStart := time.ParseDuration(start)
	length, errOfLength := time.ParseDuration("0" + duration)
	w.events = append(w.events, event{at, length, kind, paxos.NodeID(id)})
	return errors.Join(errOfNode, errOfStart, errOfLength)
}

func setAll(f *flag.FlagSet, settings string) error {
	f.SetOutput(io.Discard)
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		if err := f.Set(name, strings.TrimSuffix(value, "%")); err != nil {
			return fmt.Errorf("%s: %w", setting, err)
		}
	}
	return nil
}
