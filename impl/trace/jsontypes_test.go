package trace

import (
	"encoding/json"
	"fmt"

	"multipaxos/impl/paxos"
)

// These types describe a line to encoding/json. README.md is generated from them, and tests check
// that each line of the codec has their form. The types of the roles are in roles_gen_test.go.

// line is an event as on disk.
type line struct {
	Seq       uint64        `json:"seq"`
	Time      int64         `json:"time"` // ns
	Node      paxos.Address `json:"node,omitzero"`
	Action    string        `json:"action"`
	ID        uint64        `json:"id,omitempty"`
	Text      string        `json:"text,omitempty"`
	Reason    string        `json:"reason,omitempty"`
	Cut       *[]linkJSON   `json:"cut,omitempty"`
	Slow      int64         `json:"slow_until,omitempty"` // ns
	Rate      int           `json:"rate,omitempty"`
	Message   *messageJSON  `json:"message,omitempty"`
	Timer     *timerJSON    `json:"timer,omitempty"`
	Command   *Command      `json:"command,omitempty"`
	Durable   *durableJSON  `json:"durable,omitempty"`
	Member    paxos.Address `json:"member,omitzero"`
	Read      uint64        `json:"read,omitempty"`
	DeferVote bool          `json:"defer_vote,omitempty"`
	Writes    []taggedJSON  `json:"writes,omitempty"`
	Sent      []sentJSON    `json:"sent,omitempty"`
	Left      *int          `json:"left,omitempty"` // absent if all of Sent left
	Answers   []answerJSON  `json:"answers,omitempty"`
	State     *delta        `json:"state,omitempty"`
	InFlight  *[]uint64     `json:"in_flight,omitempty"` // set only in End
}

type (
	linkJSON [2]paxos.Address
	// messageJSON is a delivered message.
	messageJSON struct {
		ID     uint64          `json:"id"`
		From   paxos.Address   `json:"from"`
		To     paxos.Address   `json:"to"`
		Config *paxos.ConfigID `json:"config,omitempty"` // absent if it is the header's
		Type   string          `json:"type"`
		Fields json.RawMessage `json:"fields"`
	}
	// sentJSON is one message to each node of To: their ids are ID, ID+1, and so on.
	sentJSON struct {
		ID     uint64          `json:"id"`
		To     []paxos.Address `json:"to"`
		Config *paxos.ConfigID `json:"config,omitempty"`
		Type   string          `json:"type"`
		Fields json.RawMessage `json:"fields"`
	}
	// taggedJSON is a durable write.
	taggedJSON struct {
		Type   string          `json:"type"`
		Fields json.RawMessage `json:"fields"`
	}
	timerJSON struct {
		Role    paxos.RoleID `json:"role"`
		Kind    timerKind    `json:"kind"`
		Slot    paxos.Slot   `json:"slot,omitempty"`
		Request *Request     `json:"request,omitempty"`
	}
	durableJSON struct {
		Disk      paxos.DiskID            `json:"disk"`
		BallotNum paxos.Ballot            `json:"ballot_num"`
		Accepted  paxos.Slots[paxos.Vote] `json:"accepted"`
		Scouted   paxos.Ballot            `json:"scouted"`
		Slot      paxos.Slot              `json:"slot"`
		First     paxos.Slot              `json:"first"`
		Decided   paxos.Slot              `json:"decided"`
		State     paxos.State             `json:"state"`
		Retained  bool                    `json:"retained,omitempty"`
	}
	answerJSON struct {
		ClientID paxos.ClientID `json:"client_id"`
		Seq      uint64         `json:"seq"`
		Slot     paxos.Slot     `json:"slot"`
		Output   string         `json:"output"`
	}
)

// timerKind is a paxos.TimerKind, with its name on disk.
type timerKind paxos.TimerKind

func (k timerKind) MarshalText() ([]byte, error) { return []byte(paxos.TimerKind(k).String()), nil }

func (k *timerKind) UnmarshalText(text []byte) error {
	for _, kind := range timerKinds {
		if kind.String() == string(text) {
			*k = timerKind(kind)
			return nil
		}
	}
	return fmt.Errorf("unknown timer kind %q", text)
}

// delta is the difference of two states, as on disk. Unchanged fields are absent. A role that
// started has all its fields.
type delta struct {
	Stopped    []string                       `json:"stopped,omitempty"` // roles that stopped
	Acceptor   *acceptorDelta                 `json:"acceptor,omitempty"`
	Replica    *replicaDelta                  `json:"replica,omitempty"`
	Leader     *leaderDelta                   `json:"leader,omitempty"`
	Scout      *scoutDelta                    `json:"scout,omitempty"`
	Commanders *slotsDelta[commanderJSON]     `json:"commanders,omitempty"`
	Bootstrap  *bootstrapDelta                `json:"bootstrap,omitempty"`
	Seed       *seedDelta                     `json:"seed,omitempty"`
	Requesters *listDelta[Request, Requester] `json:"requesters,omitempty"`
}

// slotsDelta changes a table by slot: first the slots in the ranges of Drop, both ends included,
// lose their values, then those in Put get theirs.
type slotsDelta[T any] struct {
	Drop [][2]paxos.Slot `json:"drop,omitempty"`
	Put  paxos.Slots[T]  `json:"put,omitzero"`
}

// listDelta changes a list that is ordered by the keys of its entries: first it removes the entries
// with the keys in Drop, then it adds or replaces those in Put.
type listDelta[K comparable, E any] struct {
	Drop []K `json:"drop,omitempty"`
	Put  []E `json:"put,omitempty"`
}

// addresses is a set, with an ascending list on disk.
type addresses paxos.Addresses

func (s addresses) MarshalJSON() ([]byte, error) {
	list := paxos.Addresses(s).List()
	if list == nil {
		list = []paxos.Address{}
	}
	return json.Marshal(list)
}

func (s *addresses) UnmarshalJSON(data []byte) error {
	var list []paxos.Address
	err := json.Unmarshal(data, &list)
	*s = addresses(paxos.AddressesOf(list...))
	return err
}
