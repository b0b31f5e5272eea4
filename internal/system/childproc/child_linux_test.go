package childproc

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The test runs itself as a parent, which runs itself as a child. Both write to one pipe, which
// reaches EOF when both have exited.
func TestChildDiesWithParent(t *testing.T) {
	const role = "MULTIPAXOS_TEST_ROLE"
	self := func(of string) *exec.Cmd {
		c := exec.Command(os.Args[0], "-test.run", "^TestChildDiesWithParent$")
		c.Env = append(os.Environ(), role+"="+of)
		return c
	}
	switch os.Getenv(role) {
	case "parent":
		child := self("child")
		child.Stdout = os.Stdout
		EndWithParent(child)
		require.NoError(t, child.Run())
		return
	case "child":
		fmt.Println("started")
		time.Sleep(20 * time.Second)
		fmt.Println("still here")
		return
	}
	parent := self("parent")
	out, err := parent.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, parent.Start())
	_, err = io.ReadFull(out, make([]byte, len("started\n")))
	require.NoError(t, err)
	require.NoError(t, parent.Process.Kill())
	rest, err := io.ReadAll(out)
	require.NoError(t, err)
	require.Empty(t, string(rest))
	_ = parent.Wait()
}
