package httpapi

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestInputMustBeAString(t *testing.T) {
	for _, input := range []string{"5", "true", "[]", "{}"} {
		require.Error(t, json.Unmarshal([]byte(`{"input":`+input+"}"), new(textRequest)), input)
	}
}
