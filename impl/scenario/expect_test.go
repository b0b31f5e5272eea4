package scenario

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// halfway is a run in which c1#1 has its response from slot 1, a read has been served, and the
// Accepts of two more commands are in flight.
const halfway = `invoke N2 c1#1 "add x 5"; settle; read N3 "get x"; settle;` +
	`invoke N1 c2#1 "add y 1"; deliver Propose; invoke N1 c3#1 "add z 2"; deliver Propose`

// Each line holds, and so its negation fails. Neither is invalid.
func TestNoNegates(t *testing.T) {
	w := worldAfter(t, halfway)
	for claim, holds := range map[string]bool{
		`answer c1#1`: true, `answer c1#1 "x=5"`: true, `answer c1#1 slot=1 "x=5"`: true, `answer "x=5" c1#1`: true,
		`answer c2#1`: false, `answer c1#1 "x=55"`: false, `answer c1#1 slot=2`: false, `answer c1#11`: false,
		`answer read 1 "x=5"`: true, `answer read`: true, `answer read 2`: false, `answer read "x=0"`: false,

		`chosen slot=1`: true, `chosen c1#1`: true, `chosen slot=1 bal=(1,N1) c1#1@N2 "add x 5"`: true,
		`chosen slot=2`: false, `chosen noop`: false, `chosen admit N2`: false, `chosen "add 5 x"`: false,

		`sent Accept c2#1`: true, `sent *->* Accepted`: true, `sent Prepare (1,N1)`: true, `sent N2->* *->N1`: true,
		`sent Promise accepted={}`: true, `sent Promise "add x 5"`: false, `sent Decision slot=2`: false,
		`sent Accept y`: true, `sent Decision y`: false, `sent Preempted by=(2,N3)`: false,
		`sent Welcome voters=[N1 N2 N3(from 7)]`: false, `sent Accept remove N3`: false, `sent Join disk=2a`: false,

		`N1 Leader active=true`: true, `N1 Leader active=false`: false, `N1 Commander slot=2`: true,
		`N1 Leader commanded=[2 3]`: true, `N1 Leader commanded=[2 3 4 5]`: false, `N1 Acceptor promised=(-)`: false,
		`N1 Replica voters=[N1 N2 N3]`: true, `N1 Replica voters=[N1 N3]`: false, `N1 Replica N3`: true,
		`N1 Replica "x=5"`: true, `N1 Replica leader=nobody`: false, `N2 Acceptor c1#1 "add x 5"`: true,
		`N1 Heartbeat`: true, `N2 Replica ElectionTimeout`: false, `N2 Scout Retransmit`: false,
		`N1 Requester c2#1`: true,
	} {
		negation := "no " + claim
		if node, rest, _ := strings.Cut(claim, " "); node[0] == 'N' {
			negation = node + " no " + rest
		}
		if !holds {
			claim, negation = negation, claim
		}
		assert.NoError(t, w.Command("expect "+claim), claim)
		err := w.Command("expect " + negation)
		if assert.Error(t, err, negation) {
			assert.False(t, Problem{Err: err}.Misread(), "%s: %v", negation, err)
		}
	}
}

func TestImpossibleLinesAreInvalid(t *testing.T) {
	w := worldAfter(t, halfway)
	for line, want := range map[string]string{
		`expect no Acept`:                        `the nearest known word is "Accept"`,
		`expect no sent accept`:                  `the nearest known word is "Accept"`,
		`expect no anser c1#1`:                   `the nearest known word is "answer"`,
		`expect anser c1#1`:                      `the nearest is "answer"`,
		`expect no Accept slto=2`:                `the nearest known word is "slot=2"`,
		`expect no chosen slto=2`:                `the nearest known word is "slot=2"`,
		`expect N1 no Comander`:                  `the nearest known word is "Commander"`,
		`expect N1 no Hartbeat`:                  `the nearest known word is "Heartbeat"`,
		`expect N1 Leader activ=true`:            `the nearest known word is "active=true"`,
		`expect timer N1 Hartbeat 1s`:            `the nearest known word is "Heartbeat"`,
		`fire N1 Hartbeat nth=1`:                 `the nearest known word is "Heartbeat"`,
		`fire N1 Election`:                       `the nearest known word is "ElectionTimeout"`,
		`status N1 Leder`:                        `the nearest known word is "Leader"`,
		`drop Acept`:                             `the nearest known word is "Accept"`,
		`expect no Accept N1->N4`:                `unknown node "N4"`,
		`expect no Accept bal=(1,N4)`:            `unknown node "N4"`,
		`expect no Accept N3`:                    `write N3->* for a sender`,
		`expect no sent Accept N3`:               `write N3->* for a sender`,
		`expect no Accept 2`:                     `no message can have the word "2"`,
		`expect no Accept slot=02`:               `no message can have the word "slot=02"`,
		`expect no Accept nth=1`:                 `no message can have the word "nth=1"`,
		`expect no Accept bal=1`:                 `an example is: N1->N2 Accept slot=2 bal=(1,N1) c1#1@N2 "add x 5"`,
		`expect no answer c1#1 x=5`:              `an example is: c1#1 slot=2 "x=5"`,
		`expect N1 no Leader active=ture`:        `no role or timer can have the word "active=ture"`,
		`expect N1 no Leader commanded=[2, 3]`:   `no role or timer can have the word`,
		`expect no Accepted "add y 1"`:           `no message can have all these words`,
		`expect no Promise slot=2`:               `no message can have all these words`,
		`expect no Accept Accepted`:              `no message can have all these words`,
		`expect no Accept slot=2 slot=3`:         `no message can have all these words`,
		`expect no answer c1#1 c2#1`:             `no response can have all these words`,
		`expect N2 no Leader FollowTimeout`:      `no role or timer can have all these words`,
		`expect no Accept N1->* N2->N3`:          `not both N1 and N2`,
		`inject N2->N1 Promise slot=2`:           `unknown key in "slot=2"`,
		`inject N2->N1 Promise c1#1@N2 "x"`:      `an injected Promise cannot carry a proposal`,
		`inject N2->N1 Propose noop slot2`:       `invalid proposal`,
		`inject N2->N1 Propose c1#1@N2 "x" slot`: `invalid proposal`,
		`inject N2->N1 Prepare slot=`:            `slot= is not a number`,
		`inject N2->N1 Prepare bal=`:             `bal= is not a ballot`,
		`compact N1 slot=2 slot=1`:               `slot= is given twice`,
	} {
		err := w.Command(line)
		if assert.ErrorContains(t, err, want, line) {
			assert.True(t, Problem{Err: err}.Misread(), line)
		}
	}
	assert.ErrorContains(t, w.Command("abandon N1 c2#2"), "no client has invoked c2#2")
}

func TestInjectedNodeIsKnown(t *testing.T) {
	w := worldAfter(t, "inject N9->N1 Stalled")
	assert.NoError(t, w.Command("expect no N1->N9"))
	assert.Error(t, w.Command("expect no N1->N8"))
}

func TestCommentEndsALine(t *testing.T) {
	w := worldAfter(t, "invoke N1 c1#1 \"add #x 5\" # it's \"quoted\";invoke N1 c2#1 `add # 1`;quietly settle #all")
	assert.NoError(t, w.Command(`expect answer c1#1 "#x=5" # not "y=1"`))
	assert.NoError(t, w.Command(`expect answer c2#1 "#=1"`))
	assert.ErrorContains(t, w.Command("expect no answer c1#1 # not yet"), "there has been such a response")
}

func TestStarsSelectAllMessages(t *testing.T) {
	w := worldAfter(t, halfway)
	require.NoError(t, w.Command("drop *->*"))
	assert.Empty(t, w.Flight)
}

// Stored scenarios rely on this: without its type, a message in flight is not selected by
// what it merely lists.
func TestListsInFlightAreSearchedOnlyWithAType(t *testing.T) {
	const promised = `invoke N1 c1#1 "add x 5"; deliver Propose; deliver Accept N1->N2;` +
		`campaign N3 now; deliver Prepare N3->N2`
	for _, verb := range []string{"drop", "deliver", "leave"} {
		w := worldAfter(t, promised+";"+verb+` "add x 5"`)
		assert.NoError(t, w.Command(`expect no "add x 5"`), verb)
		assert.NoError(t, w.Command(`expect sent N2->N3 "add x 5"`), verb)
		assert.NoError(t, w.Command(`drop Promise "add x 5"`), verb)
	}
	assert.ErrorContains(t, worldAfter(t, promised).Command(`duplicate "add x 5" nth=3`), "no message matches")
}

func TestUnusualTrueLinesHold(t *testing.T) {
	assert.NoError(t, new(World).Command("cluster 3 founders=4"))
	w := worldAfter(t, `invoke N2 c1#1 "add x 5"; settle; remove N1 N3; settle`)
	assert.NoError(t, w.Command(`expect chosen slot=2 N3`))
	assert.ErrorContains(t, w.Command(`expect no chosen N2`), "a node alone selects nothing")

	w = worldAfter(t, `invoke N2 c1#1 "add x 5"; deliver Propose; deliver Accept`)
	assert.NoError(t, w.Command(`expect N2 Acceptor accepted={1:(1,N1) "add x 5"}`))
	assert.Error(t, w.Command(`expect N2 no Acceptor accepted={1:(1,N1) "add x 5"}`))
}

func TestListMatchesInAnyOrder(t *testing.T) {
	w := worldAfter(t, halfway)
	for _, list := range []string{"Replica voters=[N3 N1 N2]", "Leader commanded=[3 2]"} {
		assert.NoError(t, w.Command("expect N1 "+list))
		assert.ErrorContains(t, w.Command("expect N1 no "+list), "unexpected role")
	}
	assert.NoError(t, w.Command("expect N1 no Replica voters=[N3 N1]"))
	assert.Equal(t, "voters=[N2 N3(until 9) N3(from 10) N10]", sortList("voters=[N10 N3(from 10) N3(until 9) N2]"))
}

// A transcribed run has thousands of moves and of messages in flight. Formatting a
// message allocates.
func TestMoveFormatsOnlyTheMessagesThatItMaySelect(t *testing.T) {
	w := worldAfter(t, `invoke N1 c1#1 "add x 1"; deliver Propose; 500 times duplicate N1->N2 Accept nth=1;`+
		"fire N1 Heartbeat")
	for _, words := range []string{"N1->N2 Accept nth=1", "N1->N2 Active", "N1->N3 Accept"} {
		allocations := testing.AllocsPerRun(1, func() {
			indices, err := w.selectMessages(strings.Fields(words))
			require.NoError(t, err)
			require.Len(t, indices, 1)
		})
		assert.Less(t, allocations, 200.0, words)
	}
}
