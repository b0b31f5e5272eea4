package plan

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Most users tune nothing, and few still have the formats of release 2.
func TestSeedsResembleDeployments(t *testing.T) {
	const seeds = 5000
	var defaults, oldFormat int
	for seed := range uint64(seeds) {
		o := Random(seed)
		if o.HasDefaults() {
			defaults++
		}
		if o.OldFormat {
			oldFormat++
		}
	}
	t.Logf("of %d seeds, %d have the default options, and %d the old formats", seeds, defaults, oldFormat)
	assert.GreaterOrEqual(t, defaults, seeds/5)
	assert.LessOrEqual(t, oldFormat, seeds/20)
	assert.Len(t, scenarios, 107, "Random promises this period")
}
