package draw

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/tlavalue"
)

// onlyX returns the variables of a state that has only x.
func onlyX(value string) []tlavalue.Variable { return []tlavalue.Variable{{Name: "x", Value: value}} }

func TestStateChanges(t *testing.T) {
	for _, c := range []struct {
		name, old, now string
		want           []string
	}{
		{"nothing", "1", "1", nil},
		{"layout only", "{1,2}", "{ 1, 2 }", nil},
		{"atom", "1", "2", []string{"x = 2"}},
		{"set", "{1, 2}", "{2, 3}", []string{"x gains 3", "x loses 1"}},
		{"nested", "(n1 :> [b |-> 0, v |-> {}] @@ n2 :> [b |-> 0, v |-> {}])",
			"(n1 :> [b |-> 1, v |-> {}] @@ n2 :> [b |-> 0, v |-> {c}])", []string{"x[n1].b = 1", "x[n2].v gains c"}},
		{"fields come and go", "(1 :> a)", "(2 :> b)", []string{"x[2] = b", "x[1] is gone"}},
		{"element", "<<1, 2>>", "<<1, 3>>", []string{"x[2] = 3"}},
		{"length", "<<1>>", "<<1, 3>>", []string{"x = <<1, 3>>"}},
		{"other kind", "<<>>", "(0 :> a)", []string{"x = (0 :> a)"}},
		{"unreadable", "<", ">", []string{"x = >"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.want, changes(onlyX(c.old), onlyX(c.now)))
		})
	}
	require.Equal(t, []string{"x = 1"}, changes(nil, onlyX("1")))
}
