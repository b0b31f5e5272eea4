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
)

// CI leaves out the tier of flaws. If only that tier violated a property of a quick model, CI would
// still pass after the property had been weakened to TRUE.
func TestCISeesItsPropertiesViolated(t *testing.T) {
	const spec = "../../../spec"
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(spec, name))
		require.NoError(t, err)
		return string(text)
	}
	entries, err := tlc.ReadModels(filepath.Join(spec, tlc.ModelsFile))
	require.NoError(t, err)
	selected, err := selectParts(parts, []string{"models"})
	require.NoError(t, err)

	var checked []string
	violated := strings.Split(read("MCInvariants.tla"), `"`) // It quotes each property that it breaks.
	for _, e := range entries {
		if e.Tier == tlc.Quick || slices.Contains(strings.Fields(selected[0].script), e.Name) {
			checked = append(checked, strings.Fields(read(e.Cfg))...)
			violated = append(violated, e.Property)
		}
	}
	for _, e := range entries {
		if slices.Contains(checked, e.Property) {
			assert.True(t, slices.Contains(violated, e.Property),
				"no model of CI violates %s: add %s to the part models", e.Property, e.Name)
		}
	}
}
