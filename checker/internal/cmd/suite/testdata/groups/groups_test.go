package groups

import (
	"testing"

	"multipaxos/internal/testutil/testenv"
)

func TestCovered(t *testing.T)  { testenv.InGroup(t, "progress") }
func TestOptional(t *testing.T) { testenv.InGroup(t, "optional") }

// Tests of other packages have these names, and are in groups.
func TestProgress(*testing.T) {}
func TestGuidance(*testing.T) {}
