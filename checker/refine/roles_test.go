package refine

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/model"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/onefield"
)

// Unlike TestEveryEffectOfAStepIsCompared, this needs no run that reaches the field.
func TestVerdictNamesEveryFieldOfARole(t *testing.T) {
	for _, p := range onefield.Pairs[trace.State]() {
		s := p.Zero
		if s.Requesters != nil {
			continue // they are compared with the clients' calls
		}
		var n node
		x := &n.model
		x.Acceptor.Running, x.Replica.Running, x.Leader.Running = s.Acceptor != nil, s.Replica != nil, s.Leader != nil
		x.Scout.Running, x.Bootstrap.Running, x.Seed.Running = s.Scout != nil, s.Bootstrap != nil, s.Seed != nil
		for slot := range s.Commanders.All() {
			x.Commanders = x.Commanders.Put(int(slot), model.Commander{})
		}
		var v Validator
		assert.Nil(t, v.compareRoles(&n, &p.Zero), p.Name)
		if verdict := v.compareRoles(&n, &p.Changed); assert.NotNil(t, verdict, "%s is not compared", p.Name) {
			named := strings.ReplaceAll(keys.ReplaceAllString(verdict.Field, ""), "_", "")
			assert.Equal(t, strings.ToLower(p.Name), named)
		}
	}
}
