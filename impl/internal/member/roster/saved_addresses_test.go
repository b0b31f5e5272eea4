package roster

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// A dialList is a network that remembers where it would dial each peer.
type dialList map[paxos.NodeID]string

func (dialList) Address() string { return "self:1" }

func (l dialList) SetAddress(peer paxos.NodeID, address string) bool {
	if address == "refused" {
		return false
	}
	l[peer] = address
	return true
}

// A write can fail after it has replaced the file. If the peer then moves back, the file is wrong,
// although the last successful write had the right text.
func TestRestartFindsAPeerThatMovedBackAfterAFailedWrite(t *testing.T) {
	env, failure := membertest.Env(), errors.New("cannot sync the directory")
	configured := map[paxos.NodeID]string{2: "home:1"}
	var files *disk.Memory
	r := New(env, Config{Network: dialList{}, Addresses: configured, WriteFile: func(name, text string) error {
		files = new(disk.Memory)
		f, err := files.Create(name)
		require.NoError(t, err)
		_, err = f.Write([]byte(text))
		return errors.Join(err, f.Close(), failure)
	}})

	for _, address := range []string{"away:1", "home:1"} {
		r.HandleGreeting(2, &peermsg.Greeting{Address: address})
		r.SaveAddresses(membertest.ThreeMembers)
		env.Now, failure = env.Now.Add(time.Minute), nil

		saved, err := LoadAddresses(files, env.Log)
		require.NoError(t, err)
		restarted := dialList{2: configured[2]}
		New(env, Config{Network: restarted, Addresses: configured, Saved: saved})
		require.Equal(t, address, restarted[2])
	}
}

func TestSavedLinesThatNameNoPossibleNodeAreSkipped(t *testing.T) {
	dialed := dialList{}
	New(membertest.Env(), Config{Network: dialed, Saved: "N200 far:1\nnonsense\nN2 away:1\n"})
	require.Equal(t, dialList{2: "away:1"}, dialed)
}
