package command

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// configureInMemory configures some nodes for startInMemory. The last has further settings.
func configureInMemory(t *testing.T, nodes int, settings, settingsOfLast string) (path string) {
	text := "cluster = 'test'\n" + settings + twoAccounts
	for i := 1; i <= nodes; i++ {
		text += fmt.Sprintf("[nodes.N%d]\naddress = '127.0.0.%[1]d:7000'\nhttp = '127.0.0.%[1]d:8000'\n", i)
	}
	path = writeConfig(t, text+settingsOfLast)
	succeed(t, path, "keys")
	return path
}

func TestNewClusterToleratesAFailureWhenInitReturns(t *testing.T) {
	path := configureInMemory(t, 3, "", "")
	synctest.Test(t, func(t *testing.T) {
		startInMemory(t, path, 0)
		succeed(t, path, "init")
		require.Regexp(t, `\nN3 .*\nfailures tolerated: 1\ncluster ID: \w+\nmembers: .*\n`, succeed(t, path, "status"))
	})
}

func TestStatusAnnouncesThePreferredLeader(t *testing.T) {
	path := configureInMemory(t, 3, "", "priority = 7\n")
	synctest.Test(t, func(t *testing.T) {
		startInMemory(t, path, 0)
		succeed(t, path, "init")
		time.Sleep(10 * time.Second)
		require.Regexp(t, `\nN3 +leader .*\npriorities: N3=7\nfailures tolerated: 1\n`, succeed(t, path, "status"))

		succeed(t, path, "lead", "N2")
		time.Sleep(1500 * time.Millisecond)
		require.Regexp(t, `\npriorities: N3=7\nnext leader: N3 in 59s\n`, succeed(t, path, "status"))
	})
}
