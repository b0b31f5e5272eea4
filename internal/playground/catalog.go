package main

import (
	"os"
	"path/filepath"
	"slices"
)

// A lesson is a scenario that the page plays step by step, with its prose.
type lesson struct {
	ID    string `json:"id"` // the name of its file in scenarioDir
	Title string `json:"title"`

	// Shows lists the parts of the page that the lesson needs; the others are hidden. The parts are
	// ballots, clients, timers, crashes and disks.
	Shows []string `json:"shows,omitempty"`

	Challenge string `json:"challenge"` // the challenge that removes the lesson's rule, if any
	Scenario  string `json:"scenario"`
}

// A challenge is a known bug for the reader to exploit. Its file in challengeDir is a scenario: the
// first block has the task and the setup, and each later one a hint and its part of the solution.
type challenge struct {
	ID       string `json:"id"` // the ID of the bug, and the name of the file
	Title    string `json:"title"`
	Level    string `json:"level"`
	Goal     string `json:"goal"` // the rule to break, as package session names it
	Scenario string `json:"scenario"`
}

const (
	scenarioDir  = "impl/paxos/testdata"
	challengeDir = "internal/playground/challenges"
	bugDir       = "fuzz/zoo/bugs"
)

var lessons = []lesson{
	{ID: "command", Title: "One command", Shows: []string{"clients"}},
	{ID: "election", Title: "An election", Shows: []string{"ballots", "clients", "timers", "crashes"},
		Challenge: "quorum-half"},
	{ID: "highest-vote", Title: "The highest vote", Shows: []string{"ballots", "clients", "crashes"},
		Challenge: "lowest-vote"},
	{ID: "collision", Title: "Two commands, one slot", Shows: []string{"clients"}, Challenge: "S5"},
	{ID: "catchup", Title: "Catching up", Shows: []string{"timers"}, Challenge: "L4"},
	{ID: "crash", Title: "A crash", Shows: []string{"ballots", "clients", "crashes"}, Challenge: "S2"},
	{ID: "learner", Title: "A lost disk", Shows: []string{"ballots", "clients", "timers", "crashes", "disks"},
		Challenge: "S2-wiped"},
	{ID: "read", Title: "A read", Shows: []string{"clients", "timers"}, Challenge: "read-nobody"},
}

var challenges = []challenge{
	{ID: "quorum-half", Title: "A quorum of one", Level: "easy", Goal: "Agreement"},
	{ID: "read-nobody", Title: "The stale read", Level: "easy", Goal: "Linearizability"},
	{ID: "votes-ignored", Title: "The leader that does not listen", Level: "easy", Goal: "Agreement"},
	{ID: "L4", Title: "The lost decision", Level: "easy", Goal: "Progress"},
	{ID: "L18", Title: "The poisoned command", Level: "easy", Goal: "NoPanic"},
	{ID: "S2", Title: "Amnesia", Level: "medium", Goal: "Agreement"},
	{ID: "S5", Title: "Paid twice", Level: "medium", Goal: "Linearizability"},
	{ID: "accept-below-promise", Title: "The broken promise", Level: "medium", Goal: "Agreement"},
	{ID: "lowest-vote", Title: "The lowest vote", Level: "medium", Goal: "Agreement"},
	{ID: "S2-wiped", Title: "The blank disk", Level: "medium", Goal: "Agreement"},
	{ID: "L6", Title: "A hole in the log", Level: "medium", Goal: "Progress"},
	{ID: "L10", Title: "The unanswered retry", Level: "medium", Goal: "Progress"},
	{ID: "L1", Title: "Adopted and forgotten", Level: "medium", Goal: "Progress"},
	{ID: "D", Title: "The stubborn leader", Level: "hard", Goal: "Agreement"},
	{ID: "S3", Title: "One ballot, used twice", Level: "hard", Goal: "Agreement"},
	{ID: "B", Title: "The refusal that counts", Level: "hard", Goal: "Agreement"},
	{ID: "S1", Title: "The ballot that nobody promised", Level: "hard", Goal: "Agreement"},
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
		allLessons[i].Scenario = read(scenarioDir, l.ID)
	}
	for i, c := range allChallenges {
		allChallenges[i].Scenario = read(challengeDir, c.ID)
	}
	return allLessons, allChallenges, err
}
