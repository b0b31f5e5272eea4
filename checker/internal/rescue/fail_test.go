package rescue

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

// Fail returns its error from any depth, and other panics propagate.
func TestCaughtReturnsErrorOfFail(t *testing.T) {
	wrong := errors.New("wrong")
	depth := func(fail error) (result int, err error) {
		defer Caught(&err)
		func() { result = Must(7, fail) }()
		return result + 1, nil
	}
	result, err := depth(nil)
	require.NoError(t, err)
	require.Equal(t, 8, result)
	_, err = depth(wrong)
	require.Equal(t, wrong, err)
	require.PanicsWithValue(t, "other", func() {
		defer Caught(&err)
		panic("other")
	})
}
