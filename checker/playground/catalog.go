package main

import (
	"os"
	"path/filepath"
	"slices"
)

// A lesson is a script in which the reader predicts the key steps, and then makes them.
type lesson struct {
	ID    string `json:"id"` // the name of its file in lessonDir
	Title string `json:"title"`
	Group string `json:"group"`
	Bug   string `json:"bug"` // the diff in lessonDir with which it is played, if any

	// Shows lists the parts of the page that the lesson needs; the others are hidden. The parts are
	// promises, slots, timers, disks and reads.
	Shows []string `json:"shows,omitempty"`

	Challenge string `json:"challenge"` // the challenge that removes the lesson's rule, if any
	Scenario  string `json:"scenario"`
}

// A challenge is a known bug for the reader to exploit. Its file in challengeDir is a scenario: the
// first block has the task and the setup, and each later one a hint and its part of the solution.
type challenge struct {
	ID       string `json:"id"` // the ID of the bug, and the name of the file
	Title    string `json:"title"`
	Group    string `json:"group"`
	Level    string `json:"level"`
	Goal     string `json:"goal"` // the rule to break, as package scenario names it
	Scenario string `json:"scenario"`
}

const (
	lessonDir    = "checker/playground/lessons"
	challengeDir = "checker/playground/challenges"
	bugDir       = "fuzz/zoo/bugs"
)

// The headings of the lists.
const (
	oneSlot     = "One slot: Paxos"
	manySlots   = "Many slots: Multi-Paxos"
	service     = "A real service"
	paxosRules  = "The rules of Paxos"
	aroundPaxos = "Beyond Paxos: the service around it"
)

var lessons = []lesson{
	{ID: "command", Title: "A majority chooses", Group: oneSlot},
	{ID: "one-phase", Title: "One phase is not enough", Group: oneSlot, Bug: "one-phase"},
	{ID: "two-phases", Title: "Ask before you propose", Group: oneSlot, Shows: []string{"promises"},
		Challenge: "votes-ignored"},
	{ID: "highest-vote", Title: "The highest vote", Group: oneSlot, Shows: []string{"promises"},
		Challenge: "lowest-vote"},
	{ID: "mixed-ballots", Title: "Votes from different ballots", Group: oneSlot, Shows: []string{"promises"}},
	{ID: "unpromised", Title: "An Accept without a Prepare", Group: oneSlot, Shows: []string{"promises"},
		Challenge: "accept-no-promise"},
	{ID: "duel", Title: "Dueling leaders", Group: oneSlot, Shows: []string{"promises"},
		Challenge: "accept-below-promise"},
	{ID: "crash", Title: "A crash", Group: oneSlot, Shows: []string{"promises"}, Challenge: "S2"},
	{ID: "collision", Title: "Two commands at once", Group: manySlots, Shows: []string{"promises", "slots"}},
	{ID: "gaps", Title: "A new leader, many slots", Group: manySlots, Shows: []string{"promises", "slots"},
		Challenge: "L6"},
	{ID: "catchup", Title: "Catching up", Group: manySlots, Shows: []string{"promises", "slots", "timers"},
		Challenge: "L4"},
	{ID: "election", Title: "An election", Group: service, Shows: []string{"promises", "timers"}},
	{ID: "learner", Title: "A lost disk", Group: service, Shows: []string{"promises", "slots", "timers", "disks"},
		Challenge: "S2-wiped"},
	{ID: "read", Title: "A read", Group: service, Shows: []string{"promises", "slots", "timers", "reads"},
		Challenge: "read-nobody"},
}

var challenges = []challenge{
	{ID: "quorum-half", Title: "A quorum of one", Group: paxosRules, Level: "easy", Goal: "Agreement"},
	{ID: "votes-ignored", Title: "The leader that does not listen", Group: paxosRules, Level: "easy",
		Goal: "Agreement"},
	{ID: "S2", Title: "Amnesia", Group: paxosRules, Level: "medium", Goal: "Agreement"},
	{ID: "accept-below-promise", Title: "The broken promise", Group: paxosRules, Level: "medium", Goal: "Agreement"},
	{ID: "lowest-vote", Title: "The lowest vote", Group: paxosRules, Level: "medium", Goal: "Agreement"},
	{ID: "accept-no-promise", Title: "The vote that promises nothing", Group: paxosRules, Level: "medium",
		Goal: "Agreement"},
	{ID: "S2-wiped", Title: "The blank disk", Group: paxosRules, Level: "medium", Goal: "Agreement"},
	{ID: "L6", Title: "A hole in the log", Group: paxosRules, Level: "medium", Goal: "Progress"},
	{ID: "L1", Title: "Adopted and forgotten", Group: paxosRules, Level: "medium", Goal: "Progress"},
	{ID: "D", Title: "The stubborn leader", Group: paxosRules, Level: "hard", Goal: "Agreement"},
	{ID: "S3", Title: "One ballot, used twice", Group: paxosRules, Level: "hard", Goal: "Agreement"},
	{ID: "B", Title: "The refusal that counts", Group: paxosRules, Level: "hard", Goal: "Agreement"},
	{ID: "S1", Title: "The ballot that nobody promised", Group: paxosRules, Level: "hard", Goal: "Agreement"},
	{ID: "read-nobody", Title: "The stale read", Group: aroundPaxos, Level: "easy", Goal: "Linearizability"},
	{ID: "L4", Title: "The lost decision", Group: aroundPaxos, Level: "easy", Goal: "Progress"},
	{ID: "L18", Title: "The poisoned command", Group: aroundPaxos, Level: "easy", Goal: "NoPanic"},
	{ID: "S5", Title: "Paid twice", Group: aroundPaxos, Level: "medium", Goal: "Linearizability"},
	{ID: "L10", Title: "The unanswered retry", Group: aroundPaxos, Level: "medium", Goal: "Progress"},
}

// readScenarios returns the lessons and challenges with their scenarios.
func readScenarios(root string) ([]lesson, []challenge, error) {
	var err error
	read := func(dir, id string) string {
		text, readErr := os.ReadFile(filepath.Join(root, dir, id+".txt"))
		if err == nil {
			err = readErr
		}
		return string(text)
	}

	allLessons, allChallenges := slices.Clone(lessons), slices.Clone(challenges)
	for i, l := range allLessons {
		allLessons[i].Scenario = read(lessonDir, l.ID)
	}
	for i, c := range allChallenges {
		allChallenges[i].Scenario = read(challengeDir, c.ID)
	}
	return allLessons, allChallenges, err
}
