package shrink

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/impl/trace"
)

// This file reads scripts that a person has written, for failures that a search rarely finds. It
// shrinks nothing. It is in this package because it uses the shrinker's scripts (see script.go),
// which name an event by its content, as in "deliver Accept N1->N2".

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
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		var err error
		if run.Nodes == 0 {
			err = readCluster(&run, line)
		} else if words := strings.Fields(line); len(words) > 0 && words[0] == "calls" {
			run.Calls = append(run.Calls, runs.CallsOf(words[1:]))
		} else if len(words) > 0 {
			script, err = appendLine(script, words)
		}
		if err != nil {
			return run, fmt.Errorf("%s:%d: %w, got %q", name, i+1, err, line)
		}
	}
	if err := run.Validate(); err != nil {
		return run, fmt.Errorf("%s: %w", name, err)
	}
	scheduler := &scripted{script: script}
	if _, err := run.Trial(scheduler, runs.Budget).Do(nil); err != nil {
		return run, err
	}
	return scheduler.takenRun(run), nil
}

// readCluster parses the first line of a script.
func readCluster(run *runs.Run, line string) error {
	line, reads, found := strings.Cut(line, " reads ")
	run.Reads = found
	if found {
		if _, err := fmt.Sscanf(reads+"\n", "%d seed\n", &run.Seed); err != nil {
			return fmt.Errorf("expected reads n seed")
		}
	}
	_, err := fmt.Sscanf(line+"\n", "cluster %s %d nodes %d clients %d operations %d checkpoint %d window\n",
		&run.Machine, &run.Nodes, &run.Clients, &run.Operations, &run.Checkpoint, &run.Window)
	if err != nil || run.Nodes == 0 {
		return fmt.Errorf("expected cluster MACHINE n nodes n clients n operations n checkpoint n window")
	}
	return nil
}

// messageTypes are the types of messages between nodes, by name.
var messageTypes = trace.Messages()

var linkPattern = regexp.MustCompile(`^N([1-7])->N([1-7])$`)

var kindsByWord = map[string]sim.ActKind{
	"deliver": sim.Deliver, "drop": sim.Drop, "duplicate": sim.Duplicate, "fire": sim.Fire, "turn": sim.Turn,
	"kill": sim.Kill, "wipe": sim.Wipe, "restart": sim.Restart, "run": sim.Step,
}

var errUnknownLine = errors.New(
	"expected deliver, drop, duplicate, fire, turn, kill, wipe, restart, cut or run, with its arguments")

// appendLine appends the events of one line of a handwritten script.
func appendLine(script []event, words []string) ([]event, error) {
	var ev event
	if words[0] == "cut" && len(words) > 2 { // "cut N" is a prefix of another line
		ev.Crash = sim.CrashAfterWrites
		sent, err := strconv.ParseUint(words[1], 10, 8)
		if err != nil {
			return nil, fmt.Errorf("expected cut and a number of messages")
		}
		ev.SentBeforeCrash = int(sent)
		words = words[2:]
	}
	kind, ok := kindsByWord[words[0]]
	ev.Kind = kind
	isOfNode := kind == sim.Kill || kind == sim.Wipe || kind == sim.Restart
	switch {
	case !ok:
		return nil, errUnknownLine
	case ev.isMessage() && len(words) == 3 && messageTypes[words[1]] != nil && linkPattern.MatchString(words[2]):
		ends := linkPattern.FindStringSubmatch(words[2])
		from, to := parseAddress(ends[1]), parseAddress(ends[2])
		ev.Envelope = paxos.Envelope{From: from, To: to, Message: messageTypes[words[1]]}
	case kind == sim.Fire && len(words) == 3 && strings.HasPrefix(words[1], "N"):
		ev.Node = parseAddress(words[1][1:])
		ev.Action = words[2]
	case (kind == sim.Turn || kind == sim.Step) && len(words) == 2:
		n, err := strconv.ParseUint(words[1], 10, 10)
		if err != nil {
			return nil, fmt.Errorf("expected a number")
		}
		ev.Client = int(n)
		// "run n" stands for n events, the last of which is appended below.
		for range int(n) - 1 {
			if kind == sim.Step {
				script = append(script, ev)
			}
		}
	case isOfNode && len(words) == 2 && strings.HasPrefix(words[1], "N"):
		ev.Node = parseAddress(words[1][1:])
	default:
		return nil, errUnknownLine
	}
	return append(script, ev), nil
}

// parseAddress parses a node ID. It returns 0, which is no node, for invalid input.
func parseAddress(digits string) paxos.Address {
	n, _ := strconv.ParseUint(digits, 10, 6)
	return paxos.Address(n)
}
