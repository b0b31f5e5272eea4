package transport

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// stopping makes a node stop as an old copy. The channel gets the result of CheckVotesFile at the
// time of each call of Options.OldCopy.
func stopping(t *testing.T, path string) (func(*Options), chan error) {
	stops := make(chan error, 10)
	return func(o *Options) {
		o.VotesFile = path
		o.OldCopy = func(reason error) {
			if !strings.Contains(reason.Error(), oldCopyError) {
				t.Errorf("got the reason %q, want %q", reason, oldCopyError)
			}
			stops <- CheckVotesFile(path, o.Self, o.Votes())
		}
	}, stops
}

// startBesideWitness starts N2 with a report of slot 149, after N1 has heard of slot 150.
func (n testNet) startBesideWitness(stop func(*Options)) (witness, old *node) {
	witness, original := n.start(1, 3), n.start(2, 3, reporting(Votes{7, 150}))
	settle()
	require.NoError(n.t, original.Close())
	old = n.start(2, 3, reporting(Votes{7, 149}), stop)
	settle()
	return witness, old
}

func TestOldCopyLeavesPeersThatRememberLess(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		stop, stops := stopping(t, filepath.Join(t.TempDir(), "peers"))
		n.startBesideWitness(stop)
		require.Len(t, stops, 1)
		require.ErrorContains(t, <-stops, oldCopyError, "the evidence must be saved before the program is told")

		three := n.start(3, 3)
		settle()
		require.False(t, three.Connected(2) || three.Status()[1].Receiving)
	})
}

func TestOldCopyStartsOnlyOnceItIsNoLongerBehind(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		path := filepath.Join(t.TempDir(), "peers")
		stop, _ := stopping(t, path)
		witness, old := n.startBesideWitness(stop)
		require.NoError(t, witness.Close())
		require.NoError(t, old.Close())

		// The evidence outlasts the runs on the latest copy and on another disk.
		for _, valid := range []Votes{{7, 150}, {8, 1}} {
			require.NoError(t, CheckVotesFile(path, 2, valid))
			require.NoError(t, n.start(2, 3, reporting(valid), stop).Close())
		}
		o := n.options(2, 3)
		reporting(Votes{7, 149})(&o)
		stop(&o)
		o.Listener = n.listen(address(2))
		_, err := Start(o, nil)
		require.ErrorContains(t, err, oldCopyError)
		require.NoError(t, o.Listener.Close())

		require.NoError(t, os.Remove(path))
		n.start(2, 3, reporting(Votes{7, 149}), stop)
	})
}

func TestRejectedNodeStopsOnlyOnProof(t *testing.T) {
	for name, test := range map[string]struct {
		refusal reply
		own     Votes
		stops   int
	}{
		"fields":                {reply{Refused: "other words", Remembered: Votes{7, 150}}, Votes{7, 149}, 1},
		"overtaken hello":       {reply{Refused: oldCopyError, Remembered: Votes{7, 150}}, Votes{7, 150}, 0},
		"another disk":          {reply{Refused: oldCopyError, Remembered: Votes{7, 150}}, Votes{8, 149}, 0},
		"another kind of error": {reply{Refused: "data directory 7 of N2 is superseded"}, Votes{7, 149}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withNet(t, func(t *testing.T, n testNet) {
				l := n.listen(address(1))
				go func() {
					for c, err := l.Accept(); err == nil; c, err = l.Accept() {
						if readMessage(c, new(hello)) == nil {
							writeMessage(c, test.refusal)
						}
						c.Close()
					}
				}()
				stop, stops := stopping(t, filepath.Join(t.TempDir(), "peers"))
				two := n.start(2, 2, reporting(test.own), stop)
				settle()
				require.Len(t, stops, test.stops)
				if test.stops == 0 {
					require.Contains(t, two.log.String(), test.refusal.Refused)
				}
			})
		})
	}
}
