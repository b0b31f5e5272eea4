package testenv

import (
	"os"
	"testing"
)

// SkipCompatibilityVariable is the environment variable that an experiment sets to 1.
const SkipCompatibilityVariable = "SKIP_COMPAT"

// Compatibility marks the rest of a test as a comparison with what an earlier release recorded, and
// skips that rest during an experiment. Any check of today's safety must come before the call.
func Compatibility(t testing.TB) {
	t.Helper()
	if os.Getenv(SkipCompatibilityVariable) == "1" {
		t.Skipf("%s=1 skips the comparison with earlier releases", SkipCompatibilityVariable)
	}
}
