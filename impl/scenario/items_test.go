package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// An expectation that is built from the items of a list holds. It must fail once one of its words
// is taken from another item.
func TestWordOfAnotherItemMakesAnExpectationFail(t *testing.T) {
	const commands = 3
	var setup []string
	var items [][]string // the words of each item
	for i := 1; i <= commands; i++ {
		request, text := fmt.Sprintf("c%d#1", i), fmt.Sprintf(`"add k%d 5"`, i)
		setup = append(setup, "invoke N1 "+request+" "+text, "deliver Propose", "deliver Accept N1->N2")
		items = append(items, []string{fmt.Sprintf("%d:(1,N1)", i), request, text, fmt.Sprint("k", i)})
	}
	w := worldAfter(t, strings.Join(append(setup, "campaign N3 now", "deliver Prepare N3->N2"), ";"))

	random := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		// The line describes one or two items, by the same columns.
		columns := random.Perm(len(items[0]))[:2+random.IntN(2)]
		if columns[0] == 3 { // A word within a text cannot begin the description of the next item.
			slices.Reverse(columns)
		}
		described := random.Perm(commands)[:1+random.IntN(2)]
		var words []string
		for _, item := range described {
			for _, column := range columns {
				words = append(words, items[item][column])
			}
		}
		subject := []string{"N2 Acceptor", "sent Promise"}[random.IntN(2)]
		line := func() string { return "expect " + subject + " " + strings.Join(words, " ") }
		require.NoError(t, w.Command(line()), line())

		at := random.IntN(len(words))
		other := (described[at/len(columns)] + 1 + random.IntN(commands-1)) % commands
		words[at] = items[other][columns[at%len(columns)]]
		require.Error(t, w.Command(line()), line())
		require.Error(t, w.Command("drop Promise "+strings.Join(words, " ")), line())
	}
}

func TestWordsOfSeveralItemsAndFieldsHold(t *testing.T) {
	w := worldAfter(t, halfway+"; deliver Accept")
	for _, claim := range []string{
		`Acceptor c2#1 c3#1`, `Acceptor "add z 2" "add y 1"`, `Acceptor (1,N1) c2#1 c3#1 "add z 2"`,
		`Acceptor accepted={1:(1,N1) c1#1@N2 "add x 5", 2:(1,N1) c2#1@N1`, `Replica "x=5" c2#1 "add y 1"`,
	} {
		assert.NoError(t, w.Command("expect N1 "+claim), claim)
	}
	assert.Error(t, w.Command(`expect N1 Replica "x=5" c2#1 "add z 2"`))
	assert.NoError(t, w.Command(`expect N1 no Acceptor 2:(1,N1) "add z 2"`))
}
