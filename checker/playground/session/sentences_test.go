package session

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// This file judges the sentences of the lessons as a reader does, by the panels beside them. It does
// not use the lessons' claims, so it also finds a claim that is missing.

// meanings has phrases of the lessons, and what the panels must show beside each.
var meanings = map[string]func(panels) bool{
	"N1 is the leader":              func(p panels) bool { return p.is("N1", "leader") },
	"N2 leads, and says so":         func(p panels) bool { return p.is("N2", "leader") },
	"two nodes now believe":         func(p panels) bool { return p.is("N1", "leader") && p.is("N3", "leader") },
	"N1 has crashed":                func(p panels) bool { return p.is("N1", "down") },
	"N1, has just crashed":          func(p panels) bool { return p.is("N1", "down") },
	"N2 must wait":                  func(p panels) bool { return p.is("N1", "down") && p.is("N2", "candidate") },
	"N3 is only a learner":          func(p panels) bool { return p.is("N3", "learner") },
	"N3 holds its command back":     func(p panels) bool { return p.is("N3", "candidate") },
	"cannot hear":                   func(p panels) bool { return slices.Contains(p.Cuts, [2]string{"N1", "N3"}) },
	"It reaches only N1":            func(p panels) bool { return slices.Contains(p.Cuts, [2]string{"N2", "N3"}) },
	"its Accept is on the way":      func(p panels) bool { return p.isInFlight("Accept", "N1", "N2") },
	"Its Accept to N2 is slow":      func(p panels) bool { return p.isInFlight("Accept", "N1", "N2") },
	"is still on its way to N3":     func(p panels) bool { return p.isInFlight("Accept", "N1", "N3") },
	"The Promise carries N2's vote": func(p panels) bool { return p.isInFlight("Promise", "N2", "N3") },
	"nobody has voted":              func(p panels) bool { return p.mostVotes() == 0 },
	"has only its own vote so far":  func(p panels) bool { return p.mostVotes() == 1 },
	"Nothing is chosen":             func(p panels) bool { return p.mostVotes() < 2 },
	"still nothing is chosen":       func(p panels) bool { return p.mostVotes() < 2 },
	"What does it take for":         func(p panels) bool { return p.mostVotes() > 0 },
	"the command is chosen":         func(p panels) bool { return p.mostVotes() >= 2 },
	"N2 has not heard of it":        func(p panels) bool { return p.isAtStart("N2") },
	"N3 has not heard of the":       func(p panels) bool { return p.isAtStart("N3") },
	"N3 has missed all of that":     func(p panels) bool { return p.isAtStart("N3") },
	"May N3 respond from its own":   func(p panels) bool { return p.isAtStart("N3") },
	"that it is behind":             func(p panels) bool { return p.isAtStart("N3") },
	"it lacks two slots":            func(p panels) bool { return p.isAtStart("N3") },
	"What is x at N3 then?":         func(p panels) bool { return p.isAtStart("N3") },
	"Can N1 execute it?":            func(p panels) bool { return p.isAtStart("N1") },
	"has had no response":           func(p panels) bool { return p.Calls[1].Ended == 0 },
	"is on N1's disk":               func(p panels) bool { return strings.Contains(p.Run, "wipe N3") },
	"The cluster stopped":           func(p panels) bool { return p.hasCampaignedWhileDown("N2", "N1") },
}

type panels struct{ *View }

func (p panels) node(name string) Node {
	return p.Nodes[slices.IndexFunc(p.Nodes, func(n Node) bool { return n.Name == name })]
}

func (p panels) is(name, role string) bool { return p.node(name).Role == role }

func (p panels) isAtStart(name string) bool {
	return slices.Contains([]string{"", "x=0"}, p.node(name).State)
}

func (p panels) isInFlight(kind, from, to string) bool {
	return slices.ContainsFunc(p.Messages, func(m Message) bool {
		return m.Type == kind && m.From == from && m.To == to
	})
}

// mostVotes returns the most votes that one ballot has for slot 1.
func (p panels) mostVotes() (most int) {
	for _, slot := range p.Slots {
		for _, round := range slot.Rounds {
			if slot.Number == 1 {
				most = max(most, round.Votes)
			}
		}
	}
	return most
}

func (p panels) hasCampaignedWhileDown(candidate, other string) bool {
	for _, rest := range strings.Split(p.Run, "crash "+other)[1:] {
		whileDown, _, _ := strings.Cut(rest, "start "+other)
		if strings.Contains(whileDown, candidate+"->"+other+" Prepare") {
			return true
		}
	}
	return false
}

// shownText returns the text that web/lesson.js takes from a lesson.
func shownText(s *Script, g Guide) string {
	texts := []string{g.Intro, g.Outcome}
	switch {
	case g.LacksPremise:
	case g.Part == len(s.Parts):
		texts = append(texts, s.Outro)
	default:
		texts = append(texts, s.Parts[g.Part].Prose, s.Parts[g.Part].Question)
	}
	return strings.Join(texts, "\n")
}

func requireTrueSentences(t *testing.T, s *Session, v *View) {
	t.Helper()
	text := shownText(s.script, v.Guide)
	for phrase, isTrue := range meanings {
		if strings.Contains(text, phrase) {
			require.True(t, isTrue(panels{v}), "the guide says %q after:\n%s", phrase, v.Run)
		}
	}
}

// A phrase that no lesson has any more would be checked nowhere.
func TestLessonsShowEachJudgedPhrase(t *testing.T) {
	unseen := maps.Clone(meanings)
	for _, path := range lessonsOnCorrectCode(t) {
		for s, v := openScript(t, path); ; v = followAction(t, s, v) {
			requireTrueSentences(t, s, v)
			text := shownText(s.script, v.Guide)
			maps.DeleteFunc(unseen, func(phrase string, _ func(panels) bool) bool {
				return strings.Contains(text, phrase)
			})
			if v.Guide.Label == "" {
				break
			}
		}
	}
	assert.Empty(t, slices.Sorted(maps.Keys(unseen)))
}

func TestHarmlessDetourKeepsTheText(t *testing.T) {
	for _, c := range []struct {
		lesson  string
		presses int
		detour  []string
		phrase  string
	}{
		{"command", 0, []string{"crash N3", "start N3"}, "N1 is the leader"},
		{"command", 1, []string{"drop Accept N1->N2"}, "What does it take for"},
		{"collision", 2, []string{"deliver Propose N2->N1"}, "the Propose that arrives second"},
		{"duel", 0, []string{"duplicate Accept N1->N2"}, "its Accept is on the way"},
		{"catchup", 4, []string{"deliver Decision slot=2", "crash N2"}, "What is x at N3 then?"},
		{"read", 0, []string{"crash N3", "start N3"}, "N3 has missed all of that"},
	} {
		s, v := openScript(t, testenv.Path("checker/playground/lessons/"+c.lesson+".txt"))
		for range c.presses {
			v = followAction(t, s, v)
		}
		for _, line := range c.detour {
			v = mustHandle(t, s, Request{Op: "command", Line: line}).View
		}
		assert.Contains(t, shownText(s.script, v.Guide), c.phrase, "%s: %v", c.lesson, c.detour)
		assert.NotEmpty(t, v.Guide.Label, "%s: %v", c.lesson, c.detour)
	}
}
