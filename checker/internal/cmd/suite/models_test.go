package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/internal/testutil/testenv"
)

// shippedProperties is a list so that a user can add an invariant without a model that violates it.
const shippedProperties = `
	AdmittedOnce Agreement AnswersAgree AnswersFollow AppliedOnce BallotsNeverFall Certain DecidedChosen DecidedInPaxos
	DecidedIsLogged DecidedNeverChanges DroppedHaveNoEffect EffectOnce EveryCallAnswered EveryProposalDecided
	EveryReadAnswered EveryReadEnds EveryReadTold EverySlotExecuted ExactlyOnce ExecutedAtOnce ExecutedIsStored
	ExecutedOnlyGrows ExecutedPrefixesAgree LeaderElected LeaderReplaced LogOnlyGrows MembersStay NoCallStuck
	NoChangeCounts NoGapFilled NoNodeStuck NoSlotStuck NobodyAdmitted NobodyLearns NobodyPreempted NobodyStops
	NobodyWelcomed NothingAdoptedAgain NothingAnswered NothingDecided NothingDecidedTwice NothingForgotten
	NothingFounded NothingOvertaken NothingRead OneLeaderPerBallot OneMachine OneValuePerBallot OneVersion OnlyCalled
	OnlySent OwnResponse PromisesNeverFall ReadsAheadSeeAll ReadsSeeAll Refinement RefinesPaxos RestoreKeepsData
	SessionsAreDistinct SilenceEnds StableResponse StagesAdvance StateFollowsLog StepRefinement TypeOK VoteIsDecision
	VotesWithAdmittedDisk WaitingIsProposed`

// modelDirs are the directories that have a list of models.
var modelDirs = []string{testenv.Path("spec"), testenv.Path("spec/service")}

func readModels(t *testing.T, dir string) []tlc.Entry {
	entries, err := tlc.ReadModels(filepath.Join(dir, tlc.ModelsFile))
	require.NoError(t, err)
	return entries
}

// partNames reports whether the script of a part names a model.
func partNames(t *testing.T, part string, model tlc.Entry) bool {
	selected, err := selectParts(parts, []string{part})
	require.NoError(t, err)
	return slices.Contains(strings.Fields(strings.ReplaceAll(selected[0].script, ";", " ")), model.Name)
}

// CI runs only some models of the quick tier. The others may try further bounds and faults, but
// must not be the only check of a module or a property.
func TestCIChecksEachPropertyOfQuickTier(t *testing.T) {
	for _, dir := range modelDirs {
		inCI, neededBy := map[string]bool{}, map[string]string{}
		for _, e := range readModels(t, dir) {
			if e.Tier != tlc.Quick || e.Expect != tlc.ExpectPass {
				continue
			}
			settings, err := tlc.ReadConfig(filepath.Join(dir, e.Cfg))
			require.NoError(t, err)
			checked := []string{e.Module}
			for _, s := range settings {
				if strings.HasPrefix(s.Keyword, "INVARIANT") || strings.HasPrefix(s.Keyword, "PROPERT") {
					checked = append(checked, strings.Fields(s.Text)...)
				}
			}
			for _, name := range checked {
				neededBy[name] = e.Name
				inCI[name] = inCI[name] || !e.Deep || partNames(t, "models", e)
			}
		}
		require.NotEmpty(t, neededBy)
		for name, model := range neededBy {
			assert.True(t, inCI[name], "no model of CI checks %s: add %s to the part models", name, model)
		}
	}
}

// If no model violated a property, all checks would still pass with the property weakened to TRUE.
func TestReleaseSeesEachPropertyViolated(t *testing.T) {
	var violated []string
	for _, dir := range modelDirs {
		for _, e := range readModels(t, dir) {
			if e.Tier == tlc.Full && !partNames(t, "all-models", e) {
				continue
			}
			violated = append(violated, e.Property)
			if strings.HasSuffix(e.Module, "Invariants.tla") { // Such a module quotes each property that it breaks.
				text, err := os.ReadFile(filepath.Join(dir, e.Module))
				require.NoError(t, err)
				violated = append(violated, strings.Split(string(text), `"`)...)
			}
		}
	}
	for name := range strings.FieldsSeq(shippedProperties) {
		assert.True(t, slices.Contains(violated, name), "no model violates %s: add one to the part all-models", name)
	}
}
