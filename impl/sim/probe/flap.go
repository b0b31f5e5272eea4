package probe

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/paxos"
)

// A Flap is a fault that comes and goes, in a stage of a probe: its node is broken for the time
// Off, works for the time On, and so on. Such a node can do more harm than a dead one, because each
// time that it returns, it may restart the timeouts of the others.
type Flap struct {
	Node    paxos.NodeID
	Kind    FlapKind
	Off, On time.Duration
}

// A FlapKind says how a node is broken. Each completes the sentence "N1 is".
type FlapKind string

// The kinds of flaps.
const (
	Down     FlapKind = "down"     // it crashes, and restarts
	Paused   FlapKind = "paused"   // its messages and timers wait
	Isolated FlapKind = "isolated" // its links lose every message
	Deaf     FlapKind = "deaf"     // the links to it lose every message
	Mute     FlapKind = "mute"     // the links from it lose every message
)

var flapKinds = []FlapKind{Down, Paused, Isolated, Deaf, Mute}

// minFlapTime keeps a flap from using up the steps that a probe may take. It is a fiftieth of the
// leader timeout.
const minFlapTime = timeout / 50

// Cuts reports whether the flap cuts a link while its node is broken.
func (f Flap) Cuts(l Link) bool {
	hears, isHeard := f.Kind != Isolated && f.Kind != Deaf, f.Kind != Isolated && f.Kind != Mute
	switch {
	case l.From == l.To:
		return false
	case l.To == f.Node:
		return !hears
	}
	return l.From == f.Node && !isHeard
}

// String returns the form that a saved run has, as in "N1:down:100ms:300ms".
func (f Flap) String() string { return fmt.Sprintf("%v:%s:%v:%v", f.Node, f.Kind, f.Off, f.On) }

// Describe says in words what the flap does.
func (f Flap) Describe() string {
	return fmt.Sprintf("%v is %s for %v of every %v", f.Node, f.Kind, f.Off, f.Off+f.On)
}

func parseFlap(text string) (f Flap, err error) {
	parts := strings.Split(text, ":")
	if len(parts) != 4 || f.Node.UnmarshalText([]byte(parts[0])) != nil || f.Node == 0 {
		return f, errors.New("expected NODE:KIND:OFF:ON, as in N1:down:100ms:300ms")
	}
	f.Kind = FlapKind(parts[1])
	if f.Off, err = time.ParseDuration(parts[2]); err == nil {
		f.On, err = time.ParseDuration(parts[3])
	}
	return f, err
}

// Flapping returns the nodes that have a flap.
func (s *Stage) Flapping() (set paxos.Addresses) {
	for _, f := range s.Flaps {
		set = set.With(f.Node)
	}
	return set
}

func (s *Stage) validateFlaps() error {
	for _, f := range s.Flaps {
		if !slices.Contains(flapKinds, f.Kind) {
			return fmt.Errorf("unknown kind of flap %.40q; use one of %v", f.Kind, flapKinds)
		}
		if min(f.Off, f.On) < minFlapTime || max(f.Off, f.On) > maxLength {
			return fmt.Errorf("the times of a flap must be between %v and %v", minFlapTime, maxLength)
		}
	}
	if (s.Flapping() &^ s.Down).Len() < len(s.Flaps) {
		return errors.New("a node may have only one flap, and none if it is down")
	}
	return nil
}
