package command

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestConfigurationTurnsTheLoadControlOff(t *testing.T) {
	path := configureInMemory(t, 3, "no_load_control = true\n", "")

	synctest.Test(t, func(t *testing.T) {
		startInMemory(t, path, 0)
		succeed(t, path, "init")
		require.Regexp(t, `"no_load_control": ?true`, succeed(t, path, "status", "--json"))
	})
}
