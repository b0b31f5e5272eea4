package refine

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
)

func TestVerdictNamesEachFieldOfEachMessage(t *testing.T) {
	var votes paxos.Slots[paxos.Vote]
	var decisions paxos.Slots[paxos.Proposal]
	votes.Put(1, paxos.Vote{})
	decisions.Put(1, paxos.NoopProposal)
	samples := []any{1, paxos.Ballot{N: 1}, paxos.Proposal{Seq: 1}, paxos.State{Machine: "x"}, votes, decisions}

	for _, m := range []paxos.Message{paxos.Propose{}, paxos.Prepare{}, paxos.Promise{}, paxos.Accept{},
		paxos.Accepted{}, paxos.Preempted{}, paxos.Decision{}, paxos.Active{}, paxos.Join{}, paxos.Welcome{},
		paxos.Ask{}, paxos.Told{}} {
		for field := range reflect.TypeOf(m).Fields() {
			changed := reflect.New(reflect.TypeOf(m)).Elem()
			for _, sample := range samples {
				if value := reflect.ValueOf(sample); value.CanConvert(field.Type) {
					changed.FieldByIndex(field.Index).Set(value.Convert(field.Type))
				}
			}

			found := paxos.Envelope{Message: changed.Interface().(paxos.Message)}
			v := messageVerdict(Messages, "sent[0]", paxos.Envelope{Message: m}, found)
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			assert.Contains(t, v.Field, "sent[0]."+name, "%T", m)
			assert.NotEqual(t, v.Expected, v.Found, "%T.%s", m, name)
		}
	}
}
