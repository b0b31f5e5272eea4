package replay

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/impl/paxos"
)

// A replay needs the constants of the TLC model that a behavior comes from, such as its nodes and
// its clients. This file reads them from TLC's configuration into a [Model], which a stored
// behavior has in its header. It also converts them for the Go specification. Flaws.tla is the
// specification with deliberate bugs, and its models have further constants.

// Model holds the constants of a TLC model.
type Model struct {
	Nodes           []uint64 `json:"nodes"`
	Clients         []string `json:"clients"` // model values; the first is ClientID 1
	MaxSeq          uint64   `json:"max_seq"`
	Callers         []uint64 `json:"callers"`
	Candidates      []uint64 `json:"candidates"`
	Follow          bool     `json:"follow"`
	Heartbeats      bool     `json:"heartbeats"`
	CheckpointEvery uint64   `json:"checkpoint_every"`
	Window          uint64   `json:"window"`
	MaxCrashes      uint64   `json:"max_crashes"`
	MaxDisks        uint64   `json:"max_disks"`
	DisksReturn     bool     `json:"disks_return,omitempty"`
	Founder         uint64   `json:"founder"`           // the node that bootstraps the cluster, or 0
	Reduced         bool     `json:"reduced"`           // useless messages are discarded
	Voters          []uint64 `json:"voters,omitempty"`  // those of a bootstrapped cluster; default all nodes
	Joining         []uint64 `json:"joining,omitempty"` // the nodes that have yet to join such a cluster

	// The following constants default to their values in MultiPaxos.tla.
	FirstMembers []uint64 `json:"first_members,omitempty"` // default all nodes
	Alpha        uint64   `json:"alpha,omitempty"`         // a membership change's delay in slots
	Removable    []uint64 `json:"removable,omitempty"`
	MaxSessions  uint64   `json:"max_sessions,omitempty"`
	Reads        []uint64 `json:"reads,omitempty"` // the numbers with which each node reads
	Learners     []uint64 `json:"learners,omitempty"`
	Windows      []uint64 `json:"windows,omitempty"`

	// Only the models of Flaws.tla have the following constants.
	Up       []uint64 `json:"up,omitempty"`       // the nodes that take steps
	Steps    []string `json:"steps,omitempty"`    // types of messages that are delivered, and timers that fire
	Links    string   `json:"links,omitempty"`    // the operator that lists the working links
	Kept     string   `json:"kept,omitempty"`     // the operator that selects the messages to keep
	Volatile bool     `json:"volatile,omitempty"` // the flaw is that promises and votes are not persisted

	hasFreeChoices bool // the model lets a node choose any peer or batch, but the code has a rule

	// These describe a schedule (a stored behavior) of an earlier release.
	predatesStoredDecisions bool // the schedule predates decisions on disk
	predatesLearnerLogs     bool // the schedule predates disk.log
	hasEarlierRoles         bool // the protocol has changed since the schedule was written
}

// readModel reads the constants of a model in specDir.
func readModel(specDir string, e tlc.Entry) (*model.Config, Model, error) {
	path := filepath.Join(specDir, e.Cfg)
	c, others, err := stategraph.ReadExtension(filepath.Join(specDir, e.Module), path)
	if err != nil {
		return nil, Model{}, err
	}
	m, err := newModel(path, c, others)
	return c, m, err
}

// newModel converts the configuration that was read from path. The map others has the constants
// that a model.Config has no field for.
func newModel(path string, c *model.Config, others map[string]string) (Model, error) {
	m := Model{
		Nodes: convertAll[uint64](c.Nodes), Clients: c.Clients, MaxSeq: uint64(c.MaxSeq),
		Callers:    convertAll[uint64](c.Callers),
		Candidates: convertAll[uint64](c.Candidates), Follow: c.Follow, Heartbeats: c.Heartbeats,
		CheckpointEvery: uint64(c.CheckpointEvery),
		Window:          uint64(c.Window), MaxCrashes: uint64(c.MaxCrashes), MaxDisks: uint64(c.MaxDisks),
		Founder: uint64(c.Founder), Reduced: c.Reduced, DisksReturn: c.DisksReturn,
		FirstMembers: convertAll[uint64](c.FirstMembers), Alpha: uint64(c.Alpha),
		Removable:   convertAll[uint64](c.Removable),
		MaxSessions: uint64(c.MaxSessions), Reads: convertAll[uint64](c.Reads),
		Learners: convertAll[uint64](c.Learners), Windows: convertAll[uint64](c.Windows),
		hasFreeChoices: c.AnyPeer || others["BatchSizes"] != "",
	}
	switch c.Start {
	case "AdmitInit": // the initial predicate in which the last node has yet to join
		last := len(m.Nodes) - 1
		m.Voters, m.Joining = m.Nodes[:last], m.Nodes[last:]
	case "MembersInit":
		m.Voters = m.initialMembers()
		m.Joining = slices.DeleteFunc(slices.Clone(m.Nodes), func(n uint64) bool {
			return slices.Contains(m.Voters, n)
		})
	}
	if err := m.addFlawConstants(others); err != nil {
		return Model{}, fmt.Errorf("%s: %w", path, err)
	}
	return m, m.validate()
}

// addFlawConstants adds the constants of Flaws.tla, and the clients that the initial messages name.
func (m *Model) addFlawConstants(others map[string]string) (err error) {
	for _, name := range slices.Sorted(maps.Keys(others)) {
		// A constant that is its own value is a model value, and these stand for clients.
		if others[name] == name && !slices.Contains(m.Clients, name) {
			m.Clients = append(m.Clients, name)
		}
	}
	// Only the models of Flaws.tla have Steps.
	if others["Steps"] == "" {
		return nil
	}
	set := func(name string) (members []string) {
		v, parseErr := tlavalue.Parse(others[name])
		err = cmp.Or(err, parseErr)
		for _, item := range v.Items {
			members = append(members, strings.Trim(item.Atom, `"`))
		}
		slices.SortFunc(members, func(a, b string) int {
			return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
		})
		return members
	}
	numbers := func(name string) (list []uint64) {
		for _, text := range set(name) {
			n, parseErr := strconv.ParseUint(text, 10, 8)
			err = cmp.Or(err, parseErr)
			list = append(list, n)
		}
		return list
	}
	m.Steps, m.Up, m.Joining, m.Links, m.Kept = set("Steps"), numbers("Up"), numbers("Joining"),
		others["Links"], others["Kept"]
	// A model that overrides one of these operators has the flaw that a restart forgets.
	m.Volatile = others["CrashRestart"] != "" || others["StartedNode"] != ""
	return err
}

// config converts the constants to a model.Config.
func (m *Model) config() *model.Config {
	c := &model.Config{
		Nodes: convertAll[int](m.Nodes), Clients: m.Clients, MaxSeq: int(m.MaxSeq), Callers: convertAll[int](m.Callers),
		Candidates: convertAll[int](m.Candidates), Follow: m.Follow, Heartbeats: m.Heartbeats,
		CheckpointEvery: int(m.CheckpointEvery),
		Window:          int(m.Window), MaxCrashes: int(m.MaxCrashes), MaxDisks: int(m.MaxDisks),
		Founder: int(m.Founder), Reduced: m.Reduced, DisksReturn: m.DisksReturn,
		FirstMembers: convertAll[int](m.FirstMembers), Alpha: int(m.Alpha), Removable: convertAll[int](m.Removable),
		MaxSessions: int(m.MaxSessions), Reads: convertAll[int](m.Reads),
		Learners: convertAll[int](m.Learners), Windows: convertAll[int](m.Windows),
	}
	for client := range m.Clients {
		for seq := 1; seq <= c.MaxSeq; seq++ {
			c.Commands = append(c.Commands, model.Command{ClientID: client + 1, Seq: seq})
		}
	}
	return c
}

// convertAll converts a list of numbers to another type.
func convertAll[T, V int | uint64](list []V) []T {
	converted := make([]T, len(list)) // never nil, so that JSON has [] and not null
	for i, n := range list {
		converted[i] = T(n)
	}
	return converted
}

// maxCommands bounds the clients, and the commands of each.
const maxCommands = 100

func (m Model) validate() error {
	for i, n := range m.Nodes {
		if n != uint64(i+1) || paxos.Address(n) > paxos.MaxAddress {
			return fmt.Errorf("model: nodes %v must be numbered from 1 without gaps, up to %d",
				m.Nodes, paxos.MaxAddress)
		}
	}
	for _, list := range [][]uint64{m.Callers, m.Candidates, m.Voters, m.Joining, m.FirstMembers, m.Removable,
		m.Learners} {
		for _, n := range list {
			if !slices.Contains(m.Nodes, n) {
				return fmt.Errorf("model: node %d has a role, but is not among the nodes %v", n, m.Nodes)
			}
		}
	}
	switch {
	case !slices.Contains([]string{"", "KeepUseful", "KeepOnce", "KeepDelivered"}, m.Kept):
		return fmt.Errorf("model: unknown Kept %q: use KeepUseful, KeepOnce or KeepDelivered", m.Kept)
	case !slices.Contains([]string{"", "Everybody", "ThroughN3", "AndToN1"}, m.Links):
		return fmt.Errorf("model: unknown Links %q: use Everybody, ThroughN3 or AndToN1", m.Links)
	case m.Founder > uint64(len(m.Nodes)):
		return fmt.Errorf("model: founder %d is not among the nodes %v", m.Founder, m.Nodes)
	case m.MaxDisks == 0:
		return errors.New("model: MaxDisks must be at least 1")
	case uint64(len(m.Clients)) > maxCommands || m.MaxSeq > maxCommands:
		return fmt.Errorf("model: %d clients with %d commands each exceed the limit of %d for both",
			len(m.Clients), m.MaxSeq, maxCommands)
	case len(m.Nodes) == 0:
		return errors.New("model: at least one node is required")
	case m.CheckpointEvery == 0:
		return errors.New("model: CheckpointEvery must be at least 1")
	}
	return nil
}

// initialMembers returns the initial members.
func (m *Model) initialMembers() []uint64 {
	if len(m.FirstMembers) > 0 {
		return m.FirstMembers
	}
	return m.Nodes
}
