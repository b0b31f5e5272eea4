package explore

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/stategraph"
	"multipaxos/checker/model"
	"multipaxos/internal/testutil/testenv"
)

// The comparison of pairs assumes that a node with many messages can take exactly the steps that it
// can take with each alone. The test checks that along random walks of the specification.
func TestStepDependsOnOneMessage(t *testing.T) {
	compared := 0
	for _, name := range []string{"admit", "wipe", "follow"} {
		config, err := stategraph.ReadConfig(testenv.Path("spec/MC.tla"),
			testenv.Path("checker/explore/testdata/"+name+".cfg"))
		require.NoError(t, err)
		random, graph := rand.New(rand.NewPCG(1, 2)), stategraph.NewGraph(config)
		start := graph.State(graph.Init())
		for range 20 {
			var cells []*model.Cell
			for _, at := range start.Cells {
				cells = append(cells, &model.Cell{Node: at.Node, Inbox: slices.Clone(at.Inbox)})
			}
			for range 40 {
				at := cells[random.IntN(len(cells))]
				whole, apart := movesOf(config, at, at.Inbox), movesOf(config, at, nil)
				for _, m := range at.Inbox {
					apart = append(apart, movesOf(config, at, []*model.Message{m})...)
				}
				require.Subset(t, apart, whole)
				require.Subset(t, whole, apart)
				compared += len(whole)
				takeRandomStep(config, cells, at, random)
			}
		}
	}
	require.Greater(t, compared, 10_000)
}

// movesOf returns the steps of a node with some messages, each encoded as its action and result.
func movesOf(config *model.Config, at *model.Cell, inbox []*model.Message) (list []string) {
	for _, a := range model.Actions {
		a.Moves(config, &model.Cell{Node: at.Node, Inbox: inbox}, func(m model.Move) {
			text := a.Name + m.After.Key()
			for _, sent := range m.After.Out {
				text += sent.Key()
			}
			for _, answer := range m.After.Answers {
				text += answer.Key()
			}
			list = append(list, text)
		})
	}
	return list
}

// takeRandomStep takes a random step of a node.
func takeRandomStep(config *model.Config, cells []*model.Cell, at *model.Cell, random *rand.Rand) {
	var moves []model.Move
	for _, a := range model.Actions {
		a.Moves(config, at, func(m model.Move) { moves = append(moves, m) })
	}
	after := moves[random.IntN(len(moves))].After
	for _, m := range after.Out {
		cells[m.To-1].Inbox = append(cells[m.To-1].Inbox, &m)
	}
	after.Out, after.Answers = nil, nil
	at.Node = &after
}
