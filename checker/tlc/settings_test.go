package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReviewConfig(t *testing.T) {
	dir := t.TempDir()
	library, err := filepath.Abs(protocolSpec)
	require.NoError(t, err)
	library, err = filepath.Rel(dir, library)
	require.NoError(t, err)
	review := func(module, config string) (string, []string, error) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "M.tla"), []byte(module), 0o644))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "M.cfg"), []byte(config), 0o644))
		return Entry{Module: "M.tla", Cfg: "M.cfg", Library: library}.reviewConfig(dir)
	}

	t.Run("refuses an override of Decide that leaves a kind of quorum as it is", func(t *testing.T) {
		const config = "CONSTANTS HasReadQuorum <- All\nDecide <- Any"
		_, _, err := review("EXTENDS MC\n", config)
		require.ErrorAs(t, err, new(*InputError))
		require.Regexp(t, "M.cfg:2: Decide .*: add HasPhase1Quorum <- Any, HasPhase2Quorum <- Any$", err.Error())

		_, _, err = review("EXTENDS MC\n", config+" HasPhase1Quorum <- Any HasPhase2Quorum <- Any")
		require.NoError(t, err)
	})
	t.Run("leaves another specification alone", func(t *testing.T) {
		text, notes, err := review("EXTENDS Log\n", "CONSTANTS Nodes = {1} Decide <- Any")
		require.NoError(t, err)
		require.Empty(t, text)
		require.Empty(t, notes)
	})
	t.Run("limits liveness, and not safety, to the restart of the code", func(t *testing.T) {
		for property, want := range map[string]bool{
			"<>TRUE": true, "TRUE ~> TRUE": true, "Ends": true, "WF_vars(Next)": true, "SF_<<msgs>>(Next)": true,
			"~[]TRUE": true, "~([]TRUE)": true, "MembersStay": false, `\A n \in Nodes : [][msgs # <<>>]_vars`: false,
		} {
			text, _, err := review("EXTENDS MC\nEnds == <>TRUE\nWanted == "+property+"\n",
				"CONSTANTS Follow = TRUE MaxCrashes = 1\nPROPERTY Wanted")
			require.NoError(t, err)
			require.Equal(t, want, strings.Contains(text, "ResignChoices <- AlwaysResigns"), property)
		}
	})
	t.Run("points out an ignored constant", func(t *testing.T) {
		_, notes, err := review("EXTENDS MC\n", "CONSTANTS Alpha = 1 c = c\nAlhpa = 2")
		require.NoError(t, err)
		require.Equal(t, []string{filepath.Join(dir, "M.cfg") +
			":2: TLC ignores Alhpa, because the specification has no such constant"}, notes)
	})
}
