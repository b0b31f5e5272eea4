package explore

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/onefield"
)

// The explorer would merge the states that a key does not tell apart.
func TestEveryFieldOfARoleIsInItsKey(t *testing.T) {
	type roles struct {
		Acceptor  *paxos.Acceptor
		Replica   *paxos.Replica
		Leader    *paxos.Leader
		Scout     *paxos.Scout
		Commander *paxos.Commander
		Bootstrap *paxos.Bootstrap
		Seed      *paxos.Seed
	}
	encode := func(r roles) []byte {
		if r.Replica != nil {
			r.Replica.Machine = new(recordingMachine)
		}
		var e encoder
		for _, role := range reflect.ValueOf(r).Fields() {
			if !role.IsNil() {
				e.role(&paxos.Node{Leader: &paxos.Leader{}}, role.Interface().(paxos.Role), true)
			}
		}
		return e.b
	}
	for _, p := range onefield.Pairs[roles]() {
		assert.NotEqual(t, encode(p.Zero), encode(p.Changed), p.Name)
	}
}
