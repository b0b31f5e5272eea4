package command

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// The module has each form that has once lost a verdict or ended in a puzzling error.
func TestLongEveryFormulaGetsAVerdictOrAReason(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	first := recordOutsideCheckout(t)
	putFile(t, "Abstract.tla", "---- MODULE Abstract ----\nVARIABLE count\nStill == [][count' = count]_count\n====\n")
	putMine(t, "LOCAL INSTANCE TLC", "I == INSTANCE Abstract WITH count <- crashes", "Refines == I!Still",
		"---- MODULE Inner ----", "Inside == FALSE", "====",
		"---- Part == "+skipsSlot2, "Fine == crashes >= 0", `Safety == Fine /\ Part`, "Implied == Part => crashes = 0",
		"COROLLARY Fine", "<1> DEFINE InProof == FALSE", "<1> QED",
		"State == ENABLED (crashes' = 1) => "+skipsSlot2,
		"Action == ENABLED (crashes' = 1) => "+skipsSlot2+"'",
		`Noted == TLCSet(1, {1}) /\ PrintT(<<"at", 1>>) /\ `+skipsSlot2,
		`Typo == \A m \in msgs : m.type # "Acept"`)
	patterns := []string{"not evaluated: Refines, because a temporal", "Inside is no property", "Fine holds",
		`not evaluated: Typo, because Typo, at .*Mine.tla:\d+, has "Acept" for the type of a message`}
	for _, name := range []string{"Safety", "State", "Action", "Noted"} {
		patterns = append(patterns, fmt.Sprintf("VIOLATED: %s, at event %d\n", name, first))
	}
	expect(t, 1, "trace --properties Mine.tla run/trace.ndjson", patterns...)

	putMine(t, "NeverStuck == ENABLED <<Next>>_vars")
	expect(t, 1, "spec --properties Mine.tla one-node", "NeverStuck is VIOLATED")
}

// The reader takes T^+ for the beginning of an infix operator, and so misses the next definition.
func TestDefinitionThatOnlyTLCReadsIsRefused(t *testing.T) {
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "x^+ == x", "Fine == TRUE^+", "Lost == FALSE", `Other == "\f" # ""`) // XML forbids a form feed.
	lines := []string{"trace --properties Mine.tla run/trace.ndjson"}
	if testenv.AtLeast(testenv.CI) {
		lines = append(lines, "spec --properties Mine.tla one-node", "properties --limit 1ms Mine.tla")
	}
	for _, line := range lines {
		expect(t, 2, line, `Mine.tla:5: TLC reads a definition of Lost`)
	}
}

func TestLongErrorsNameTheirPlaceInTheUsersModule(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "CONSTANT Limit", "Few == crashes < Limit")
	expect(t, 2, "trace --properties Mine.tla run/trace.ndjson", "Mine.tla:3:10: nothing gives Limit a value")

	const dir = "run-10:30"
	putMine(t, "First == "+skipsSlot2+` \/ 1 = {}`, "Second == [][("+skipsSlot2+`)' \/ 2 = {}]_vars`)
	require.NoError(t, os.Mkdir(dir, 0o755))
	require.NoError(t, os.Rename("Mine.tla", dir+"/Mine.tla"))
	expect(t, 2, "trace --properties "+dir+"/Mine.tla run/trace.ndjson",
		"First, because of an error at .*"+dir+"/Mine.tla:3:", "Second, because of an error at .*"+dir+"/Mine.tla:4:")
}

func TestLongMisspelledTypeTakesOnlyItsOwnVerdict(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putMine(t, "Fine == crashes >= 0", `Typo == \A m \in msgs : m.type \notin {"Acept"}`)
	expect(t, 2, "properties Mine.tla run/trace.ndjson", "holds in this run: Fine", "not evaluated: Typo")
}

func TestLongMisspelledTypeInTheSpecificationPreventsAPass(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putSpec(t, "\n====", "\n"+`TestTypo == \A m \in msgs : m.type # "Acept"`+"\n====")
	expect(t, 2, "spec one-node", "not evaluated: TestTypo")
	expect(t, 2, "trace --tlc run/trace.ndjson", "not evaluated: TestTypo")
}

func TestLongModuleMayHaveAnyOrdinaryName(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putFile(t, "Stream.tla", "---- MODULE Stream ----\nEXTENDS MultiPaxos\nFine == crashes >= 0\n====\n")
	code, _, stderr := check(t, "properties", "Stream.tla", "run/trace.ndjson")
	require.Equal(t, 0, code, stderr)
	require.NotContains(t, stderr, "slower")
}

func TestLongMissingModuleIsBlamedOnItsImporter(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	recordOutsideCheckout(t)
	putFile(t, "Mine.tla", "---- MODULE Mine ----\nEXTENDS MultiPaxos, Bags, Missing\nFine == TRUE\n====\n")
	code, _, stderr := check(t, "properties", "Mine.tla", "run/trace.ndjson")
	require.Equal(t, 2, code)
	require.Contains(t, stderr, "Mine.tla: Cannot find source file for module Missing")
	require.NotContains(t, stderr, "slower")
}
