package tracetlc

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"multipaxos/checker/tlc/property"
	"multipaxos/internal/testutil/testenv"
)

func TestJudgeRefusesPropertiesThatItWouldMisread(t *testing.T) {
	misread := errors.New("a built-in property has another form")
	_, err := Judge(t.Context(), nil, Options{Dir: testenv.Path("spec"), Added: &property.Set{TraceError: misread}})
	assert.ErrorIs(t, err, misread)
}
