package replicas

import (
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChildCannotDisturbItsParentUnlessStrict(t *testing.T) {
	if landlockVersion() < versionWithTCP {
		t.Skip("this needs the Landlock of Linux 6.7")
	}
	if ownJob != nil {
		file := os.Getenv("PARENTS_FILE")
		_, dialErr := net.Dial("tcp", os.Getenv("PARENTS_SERVER"))
		_, openErr := os.OpenFile(file, os.O_WRONLY, 0)
		for _, err := range []error{dialErr, openErr, os.Truncate(file, 0), os.Remove(file), os.Mkdir(file+"2", 0o700)} {
			require.ErrorIs(t, err, os.ErrPermission)
		}
		require.NoError(t, os.Symlink(file, "link")) // as for a large file in testdata
		require.ErrorIs(t, os.WriteFile("link", nil, 0o600), os.ErrPermission)
		require.NoError(t, os.WriteFile(os.DevNull, nil, 0))
		require.NoError(t, os.Rename(t.TempDir(), "moved"))
	}
	s := open(t, false)
	s.cannotStart = nil // as without a TestMain
	file := t.TempDir() + "/file"
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	server, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer server.Close()

	c, err := s.start(launch{env: []string{"PARENTS_FILE=" + file, "PARENTS_SERVER=" + server.Addr().String()}})
	require.NoError(t, err)
	c.close()
	require.NoError(t, os.Remove(file))
}
