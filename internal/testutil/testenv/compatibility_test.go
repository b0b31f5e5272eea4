package testenv

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

type skipRecorder struct {
	testing.TB
	skipped bool
}

func (r *skipRecorder) Skipf(string, ...any) { r.skipped = true }

func TestCompatibilityIsSkippedOnlyOnRequest(t *testing.T) {
	for value, want := range map[string]bool{"": false, "0": false, "1": true} {
		t.Setenv(SkipCompatibilityVariable, value)
		r := &skipRecorder{TB: t}
		Compatibility(r)
		assert.Equal(t, want, r.skipped, "%q", value)
	}
}
