package tlavalue

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		`1`:                                `1`,
		`-3`:                               `-3`,
		`1..3`:                             `1..3`,
		`"a \" b"`:                         `"a \" b"`,
		`<<>>`:                             `<<>>`,
		`{}`:                               `{}`,
		`{ 1,   {n1} }`:                    `{1, {n1}}`,
		`[ a |-> <<1, 2>>, b |-> TRUE ]`:   `[a |-> <<1, 2>>, b |-> TRUE]`,
		`( n1 :> {<<0, n2>>} @@ n2 :> {})`: `(n1 :> {<<0, n2>>} @@ n2 :> {})`,
	} {
		v, err := Parse(text)
		require.NoError(t, err)
		require.Equal(t, want, v.String())
	}
	for _, text := range []string{"", "{", "{1", "{1 2}", "[a 1]", `"x`, "1 2", "<<1>", "(1 :> )", "]"} {
		_, err := Parse(text)
		require.Error(t, err, text)
	}
}

func TestCanonicalValues(t *testing.T) {
	for text, want := range map[string]string{
		`{3, 10, 1, 3}`:              `{1, 3, 10}`,
		`1..3`:                       `{1, 2, 3}`,
		`(2 :> b @@ 1 :> a)`:         `<<a, b>>`,
		`(10 :> b @@ 2 :> {2, 1})`:   `(2 :> {1, 2} @@ 10 :> b)`,
		`[b |-> <<>>, a |-> << 1>>]`: `[a |-> <<1>>, b |-> <<>>]`,
		`(c2 :> <<>> @@ c1 :> "x")`:  `(c1 :> "x" @@ c2 :> <<>>)`,
	} {
		v, err := Parse(text)
		require.NoError(t, err)
		require.Equal(t, want, v.Canonical())
	}
}
