package tracepage

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The wrong step is listed first, even if another checker names an earlier event, or none.
func TestFirstWrongStepIsListedFirst(t *testing.T) {
	v := Verdict{Findings: []Finding{
		{Property: "Liveness", Text: "client 1 waits"}, {Property: "Agreement", Event: 20},
		{Property: Refinement, Event: 31, Text: "N1 receives Accept"}}}
	v.finish()
	assert.Equal(t, "event 31 is the first wrong step; then Agreement is broken; then Liveness is broken", v.Title)
	story := v.Story("page.html")
	assert.Equal(t, "Liveness: client 1 waits", story.Failure)
	assert.Equal(t, "First wrong step, event 31: N1 receives Accept\nAgreement violated, event 20: ", story.Cause)

	v = Verdict{Title: AllWell}
	v.finish()
	assert.Equal(t, AllWell, v.Title)
}
