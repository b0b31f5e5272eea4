package command

import (
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestConfigurationTurnsTheLoadControlOff(t *testing.T) {
	path := configureInMemory(t, "")
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, append([]byte("no_load_control = true\n"), text...), 0o600))

	synctest.Test(t, func(t *testing.T) {
		startInMemory(t, path, 0)
		succeed(t, path, "init")
		require.Regexp(t, `"no_load_control": ?true`, succeed(t, path, "status", "--json"))
	})
}
