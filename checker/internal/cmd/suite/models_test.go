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

// If no model of CI violated a property, CI would still pass with the property weakened to TRUE.
func TestCISeesItsPropertiesViolated(t *testing.T) {
	selected, err := selectParts(parts, []string{"models"})
	require.NoError(t, err)
	var violated []string
	for _, dir := range []string{testenv.Path("spec"), testenv.Path("spec/service")} {
		entries, err := tlc.ReadModels(filepath.Join(dir, tlc.ModelsFile))
		require.NoError(t, err)
		for _, e := range entries {
			if e.Tier != tlc.Quick && !slices.Contains(strings.Fields(selected[0].script), e.Name) {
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
		assert.True(t, slices.Contains(violated, name), "no model of CI violates %s: add one to the part models", name)
	}
}
