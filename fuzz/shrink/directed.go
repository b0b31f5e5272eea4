package shrink

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// This file reads scripts that a person has written, for failures that a search rarely finds. Each
// line becomes a sim.Event, and the events run like those of a failure that is being shrunk.

// DirectedSchedule parses a handwritten script, runs it on the protocol of this program, and
// returns the run with the acts that it took. Errors name the line. Each line is one of
//
//	cluster kv 3 nodes 3 clients 4 operations 0 checkpoint 0 window    the first line; append
//	                              " reads 5 seed" for quorum reads and the seed of the operations
//	calls deposit read            the operations of the next client; see runs.Cluster.Calls
//	deliver Accept N1->N2         the earliest message of that type on the link;
//	                              also drop, duplicate
//	fire N3 ReplicaFollowNext     the earliest timer of this action; see package trace
//	turn 0                        client 0, connected to N1, calls or retries
//	kill N1   wipe N1   restart N1
//	cut 1 deliver Accept N1->N2   as deliver, but the node crashes after its writes and one message
//	run 5                         the five earliest events happen
//	# a comment
//
// Impossible events are skipped. Faults end with the script.
func DirectedSchedule(name, text string) (runs.Run, error) {
	var run runs.Run
	var script []event
	for i, line := range strings.Split(strings.TrimSuffix(text, "\n"), "\n") {
		var events []event
		var err error
		switch words := strings.Fields(line); {
		case len(words) == 0 || strings.HasPrefix(line, "#"):
		case run.Nodes == 0:
			run.Cluster, err = parseCluster(line)
		case words[0] == "calls":
			run.Calls = append(run.Calls, runs.CallsOf(words[1:]))
		default:
			events, err = parseEvents(words[0], words[1:])
			script = append(script, events...)
		}
		if err != nil {
			return run, fmt.Errorf("%s:%d: %w, got %q", name, i+1, err, line)
		}
	}
	if err := run.Validate(); err != nil {
		return run, fmt.Errorf("%s: %w", name, err)
	}
	scheduler := newScripted(script, replay{})
	_, err := run.Trial(scheduler, runs.Budget).Do(nil)
	return scheduler.takenRun(run), err
}

// parseCluster parses the first line of a script.
func parseCluster(line string) (c runs.Cluster, err error) {
	line, reads, hasReads := strings.Cut(line, " reads ")
	c.Reads = hasReads
	if _, err := fmt.Sscanf(reads+"\n", "%d seed\n", &c.Seed); err != nil && hasReads {
		return c, errors.New("expected reads n seed")
	}
	_, err = fmt.Sscanf(line+"\n", "cluster %s %d nodes %d clients %d operations %d checkpoint %d window\n",
		&c.Machine, &c.Nodes, &c.Clients, &c.Operations, &c.Checkpoint, &c.Window)
	if err != nil || c.Nodes == 0 {
		return c, errors.New("expected cluster MACHINE n nodes n clients n operations n checkpoint n window")
	}
	return c, nil
}

var kindsByVerb = map[string]sim.ActKind{
	"deliver": sim.Deliver, "drop": sim.Drop, "duplicate": sim.Duplicate, "fire": sim.Fire, "turn": sim.Turn,
	"kill": sim.Kill, "wipe": sim.Wipe, "restart": sim.Restart,
}

var errUnknownLine = errors.New(
	"expected deliver, drop, duplicate, fire, turn, kill, wipe, restart, cut or run, with its arguments")

// parseEvents returns the events of a line, given its first word and its other words.
func parseEvents(verb string, args []string) ([]event, error) {
	switch {
	case verb == "cut" && len(args) > 1:
		sent, err := strconv.ParseUint(args[0], 10, 8)
		if err != nil {
			return nil, errors.New("expected cut and a number of messages")
		}
		ev, err := parseEvent(args[1], args[2:])
		ev.Crash = sim.CrashAfterWrites
		ev.SentBeforeCrash = int(sent)
		return []event{ev}, err
	case verb == "run" && len(args) == 1:
		count, err := parseNumber(args[0])
		return slices.Repeat([]event{{Kind: sim.Step}}, count), err
	}
	ev, err := parseEvent(verb, args)
	return []event{ev}, err
}

// parseEvent parses a line that names one event.
func parseEvent(verb string, args []string) (ev event, err error) {
	ev.Kind = kindsByVerb[verb]
	isValid := false
	switch {
	case ev.isMessage() && len(args) == 2: // deliver Accept N1->N2
		from, to, _ := strings.Cut(args[1], "->")
		ev.Envelope = paxos.Envelope{From: nodesByName[from], To: nodesByName[to], Message: trace.Messages()[args[0]]}
		isValid = ev.Envelope.From != 0 && ev.Envelope.To != 0 && ev.Envelope.Message != nil
	case ev.Kind == sim.Fire && len(args) == 2: // fire N3 ReplicaFollowNext
		ev.Node = nodesByName[args[0]]
		ev.Action = args[1]
		isValid = ev.Node != 0
	case ev.Kind == sim.Turn && len(args) == 1: // turn 0
		ev.Client, err = parseNumber(args[0])
		return ev, err
	case slices.Contains([]sim.ActKind{sim.Kill, sim.Wipe, sim.Restart}, ev.Kind) && len(args) == 1: // kill N1
		ev.Node = nodesByName[args[0]]
		isValid = ev.Node != 0
	}
	if !isValid {
		return ev, errUnknownLine
	}
	return ev, nil
}

var nodesByName = map[string]paxos.Address{"N1": 1, "N2": 2, "N3": 3, "N4": 4, "N5": 5, "N6": 6, "N7": 7}

func parseNumber(word string) (int, error) {
	n, err := strconv.ParseUint(word, 10, 10)
	if err != nil {
		return 0, errors.New("expected a number")
	}
	return int(n), nil
}
