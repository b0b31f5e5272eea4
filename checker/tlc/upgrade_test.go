package tlc

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// release3 holds configurations as that release shipped them.
const release3 = "testdata/release3"

// The directories hold configurations of earlier releases, with the verdicts that they had there.
// The counts are theirs too, except where the specification has changed: in log-alone, in models
// with a learner, a restart from a checkpoint or AnyPeer, and in those of liveness.
func TestLongReleasedConfigurationsKeepTheirResults(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	t.Setenv(ResultsVariable, results)
	for _, dir := range []string{
		release3, "testdata/release4", "testdata/release5", "testdata/release6", "testdata/release7",
		"testdata/release8", "testdata/release9", "testdata/release10", "testdata/release11", "testdata/release12",
		"testdata/release13", "testdata/release14", "testdata/release15",
	} {
		t.Run(filepath.Base(dir), func(t *testing.T) {
			var out bytes.Buffer
			entries, err := ReadModels(filepath.Join(dir, ModelsFile))
			require.NoError(t, err)
			outcome, err := CheckSpec(t.Context(), &out, Options{Dir: dir, Names: entryNames(entries)})
			require.NoError(t, err)
			require.Equal(t, OK, outcome, out.String())

			const note = "is a configuration of release 3, and ran with: Kept <- Useful in place"
			require.Equal(t, dir == release3, strings.Contains(out.String(), note), out.String())
		})
	}
}

// In release 4, make check ran each model that a user had added to the quick tier.
func TestAddedQuickModelIsInSmokeTier(t *testing.T) {
	for _, dir := range []string{protocolSpec, protocolSpec + "/service", "testdata/release4"} {
		entries, err := ReadModels(filepath.Join(dir, ModelsFile))
		require.NoError(t, err)
		entries = append(entries, Entry{Name: "mine", Tier: Quick}, Entry{Name: "large", Tier: Full})
		selected, err := Select(entries, Smoke, nil)
		require.NoError(t, err)
		assert.Contains(t, entryNames(selected), "mine", dir)
		assert.False(t, slices.ContainsFunc(selected, func(e Entry) bool { return e.Deep || e.Tier != Quick }), dir)
	}
}

// settingsOf returns the assignments of a configuration in sorted order.
func settingsOf(config string) (settings []string) {
	for _, a := range assignments(config) {
		settings = append(settings, a.String())
	}
	slices.Sort(settings)
	return settings
}

// Today's configurations of the same models were converted by hand.
func TestUpgradedConfigurationsMatchCurrentOnes(t *testing.T) {
	old, err := ReadModels(filepath.Join(release3, ModelsFile))
	require.NoError(t, err)
	entries, err := ReadModels(filepath.Join(protocolSpec, ModelsFile))
	require.NoError(t, err)
	for _, e := range old {
		if e.Name == "log-alone" { // This model has grown since.
			continue
		}
		upgraded, _, err := e.upgradeConfig(release3)
		require.NoError(t, err)
		current, err := Select(entries, Full, []string{e.Name})
		require.NoError(t, err)
		want, err := os.ReadFile(filepath.Join(protocolSpec, current[0].Cfg))
		require.NoError(t, err)
		require.Equal(t, settingsOf(string(want)), settingsOf(upgraded), e.Name)
	}
}

func TestUpgradeConfig(t *testing.T) {
	dir := t.TempDir()
	library, err := filepath.Abs(protocolSpec)
	require.NoError(t, err)
	library, err = filepath.Rel(dir, library)
	require.NoError(t, err)
	upgrade := func(module, config string) (string, []string, error) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "M.tla"), []byte(module), 0o644))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "M.cfg"), []byte(config), 0o644))
		return Entry{Module: "M.tla", Cfg: "M.cfg", Library: library}.upgradeConfig(dir)
	}

	t.Run("keeps the user's values, definitions and line numbers", func(t *testing.T) {
		text, _, err := upgrade("EXTENDS MC\nTwo == 22\nMine == {1}\n",
			"CONSTANTS Nodes <- Mine Reduced =\n FALSE \\* Reduced = TRUE\nAlpha <- Two Reads <- ReadOnce\nINIT Init")
		require.NoError(t, err)
		require.Equal(t, []string{"Alpha <- Two", "AnyPeer = FALSE", "BatchSizes = {64}", "DisksReturn = FALSE",
			"FirstMembers <- Mine", "MaxSessions = 10000", "Nodes <- Mine", "Reads = {1}", "Removable = {}"},
			settingsOf(text))
		require.Equal(t, "INIT Init", strings.Split(text, "\n")[3])
	})
	t.Run("applies an override of Decide to each kind of quorum", func(t *testing.T) {
		text, _, err := upgrade("EXTENDS MC\n", "CONSTANTS Decide <- Any HasReadQuorum <- All")
		require.NoError(t, err)
		require.Equal(t, []string{"Decide <- Any", "HasPhase1Quorum <- Any", "HasPhase2Quorum <- Any",
			"HasReadQuorum <- All"}, settingsOf(text))
	})
	t.Run("limits liveness, and not safety, to the restart of the code", func(t *testing.T) {
		for property, want := range map[string]bool{
			"<>TRUE": true, "TRUE ~> TRUE": true, "Ends": true, "WF_vars(Next)": true, "SF_<<msgs>>(Next)": true,
			"~[]TRUE": true, "~([]TRUE)": true, "MembersStay": false, `\A n \in Nodes : [][msgs # <<>>]_vars`: false,
		} {
			text, _, err := upgrade("EXTENDS MC\nEnds == <>TRUE\nWanted == "+property+"\n",
				"CONSTANTS Follow = TRUE MaxCrashes = 1\nPROPERTY Wanted")
			require.NoError(t, err)
			require.Equal(t, want, strings.Contains(text, "ResignChoices <- AlwaysResigns"), property)
		}
	})
	t.Run("leaves another specification alone", func(t *testing.T) {
		text, notes, err := upgrade("CONSTANTS Nodes, Reduced\n", "CONSTANTS Nodes = {1} Reduced = TRUE")
		require.NoError(t, err)
		require.Empty(t, text)
		require.Empty(t, notes)
	})
	t.Run("points out an ignored constant", func(t *testing.T) {
		_, notes, err := upgrade("EXTENDS MC\n", "CONSTANTS Alpha = 1 c = c\nAlhpa = 2")
		require.NoError(t, err)
		require.Equal(t, []string{filepath.Join(dir, "M.cfg") +
			":2: TLC ignores Alhpa, because the specification has no such constant"}, notes)
	})
	t.Run("refuses what it cannot translate", func(t *testing.T) {
		_, _, err := upgrade("EXTENDS MC\nYes == TRUE\n", "CONSTANTS\nReduced <- Yes")
		require.ErrorContains(t, err, "M.cfg:2: Reduced no longer exists")
		_, _, err = upgrade("EXTENDS MultiPaxos\n", "CONSTANTS\nReduced = TRUE")
		require.ErrorContains(t, err, "M.cfg:2: the reduction has moved to Reduction.tla")
	})
}

// A configuration of release 4 assigns each constant of its module, and may name any definition. So
// a new constant needs a default in upgrade.go, and a removed definition a replacement.
func TestModulesKeepTheNamesOfRelease4(t *testing.T) {
	text, err := os.ReadFile("testdata/release4.txt")
	require.NoError(t, err)
	for record := range strings.SplitSeq(string(text), "\nmodule ") {
		if strings.HasPrefix(record, "#") {
			continue
		}
		module, rest, _ := strings.Cut(record, "\nconstants")
		constants, definitions, _ := strings.Cut(rest, "\ndefinitions")
		in, err := Entry{Module: module}.readInputs(protocolSpec)
		require.NoError(t, err)
		var declared []string
		for _, u := range in.declarations {
			for _, token := range u[1:] {
				if strings.HasPrefix(u[0].Text, "CONSTANT") && isLetter(rune(token.Text[0])) {
					declared = append(declared, token.Text)
				}
			}
		}
		slices.Sort(declared)
		assert.Equal(t, strings.Fields(constants), slices.Compact(declared), module)
		for name := range strings.FieldsSeq(definitions) {
			assert.NotEmpty(t, in.definitions[name], "%s no longer defines %s", module, name)
		}
	}
}
