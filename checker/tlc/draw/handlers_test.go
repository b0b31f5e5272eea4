package draw

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func TestHandledMessagesMatchRoles(t *testing.T) {
	want := map[string]string{}
	for _, role := range []any{&paxos.Acceptor{}, &paxos.Replica{}, &paxos.Leader{}, &paxos.Scout{},
		&paxos.Commander{}, &paxos.Seed{}, &paxos.Bootstrap{}} {
		var kinds []string
		for method := range reflect.TypeOf(role).Methods() {
			if kind, ok := strings.CutPrefix(method.Name, "Handle"); ok && kind != "Timer" {
				kinds = append(kinds, kind)
			}
		}
		want[reflect.TypeOf(role).Elem().Name()] = strings.Join(kinds, " ")
	}
	require.Equal(t, want, handled)
}
