package named

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	runs     = flag.Int("runs", 2, "number of drawn runs of joins by name")
	firstRun = flag.Int("first", 0, "seed of the first of those runs")
)

// joinWithFaults repeats a host's attempts to join until one meets no crash.
func (w *world) joinWithFaults(h, contact *host, r *rand.Rand) error {
	happens := func(event string) bool {
		if r.IntN(5) != 0 {
			return false
		}
		w.count(event)
		return true
	}
	for {
		ctx, crash := context.WithCancel(w.ctx())
		err := w.identify(ctx, h, func(body string) (*http.Response, error) {
			if happens("late request") {
				w.mu.Lock()
				w.late = append(w.late, body)
				w.mu.Unlock()
			} else if response, _ := contact.serve(body); !happens("lost response") {
				return response, nil
			}
			if happens("crash before the response") {
				crash()
			}
			return nil, io.ErrUnexpectedEOF
		})
		crashed := ctx.Err() == context.Canceled
		crash()
		switch {
		case crashed:
		case err != nil:
			return err
		case happens("crash before the start"):
		default:
			if err := w.start(h); err != nil || !happens("crash after the start") {
				return err
			}
			time.Sleep(moment(r))
			h.stop()
		}
		if happens("directory lost while joining") {
			os.RemoveAll(h.dir)
		}
	}
}

// joinAtOnce may also restart a voter meanwhile.
func (w *world) joinAtOnce(hosts ...*host) {
	var running sync.WaitGroup
	errs := make([]error, len(hosts))
	for i, h := range hosts {
		contact, r := w.voter(), rand.New(rand.NewPCG(w.rand.Uint64(), 0))
		running.Go(func() { errs[i] = w.joinWithFaults(h, contact, r) })
	}
	if w.rand.IntN(3) == 0 {
		w.count("crash of a voter during a join")
		time.Sleep(moment(w.rand))
		w.restart(w.voter())
	}
	running.Wait()
	require.NoError(w.t, errors.Join(errs...))
	w.voters = append(w.voters, hosts...)
}

// abandonJoin removes a host that has its ID, but has not started.
func (w *world) abandonJoin() {
	h := w.newHost()
	require.NoError(w.t, w.identify(w.ctx(), h, w.voter().serve))
	w.remove(h)
}

// comeBack starts a removed host on its old directory, while the new owner of its ID is down.
func (w *world) comeBack(h *host) {
	if h.node.Load() == nil && w.owners[h.identity.ID] == h.name {
		w.count("return of a node that had not started")
		w.restart(h)
		w.voters = append(w.voters, h)
		return
	}
	i := slices.IndexFunc(w.voters, func(v *host) bool { return v.identity.ID == h.identity.ID })
	if i >= 0 {
		w.count("return to a reused ID")
		w.voters[i].stop()
	}
	w.restart(h)
	time.Sleep(2 * time.Second)
	if i >= 0 {
		w.restart(w.voters[i])
	}
	w.check()
	h.stop()
}

func (w *world) step() {
	switch choice := w.rand.IntN(6); {
	case len(w.voters) > 4 || len(w.voters) > 3 && choice < 2:
		w.remove(w.take(&w.voters))
	case choice == 2:
		w.count("directory of a voter lost")
		h := w.take(&w.voters)
		h.stop()
		require.NoError(w.t, os.RemoveAll(h.dir))
		w.joinAtOnce(h)
	case choice == 3:
		w.abandonJoin()
	case choice == 4 && len(w.removed) > 0:
		w.count("return with an empty directory")
		h := w.take(&w.removed)
		require.NoError(w.t, os.RemoveAll(h.dir))
		w.joinAtOnce(h)
	default:
		w.count("concurrent joins")
		w.joinAtOnce(w.newHost(), w.newHost())
	}
	if len(w.late) > 0 && w.rand.IntN(2) == 0 {
		w.voter().serve(w.late[0])
		w.late = w.late[1:]
	}
	w.check()
}

func TestDrawnJoins(t *testing.T) {
	events := map[string]int{}
	for seed := *firstRun; seed < *firstRun+*runs; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, seed, events, func(w *world) {
				for range 5 {
					w.step()
				}
				for len(w.removed) > 0 {
					w.comeBack(w.take(&w.removed))
					w.check()
				}
			})
		}) {
			t.Logf("to repeat: go test ./impl/named -run DrawnJoins -count 20 -first %d -runs 1", seed)
		}
	}
	t.Log(events)
}

func TestLongHundredJoinsAndRemovals(t *testing.T) {
	testenv.Need(t, testenv.Release)
	inWorld(t, 0, map[string]int{}, func(w *world) {
		for range 100 {
			w.join(w.newHost())
			require.True(w.t, w.remove(w.take(&w.voters)))
		}
		w.check()
	})
}

func TestAbandonedJoinTakesNoVote(t *testing.T) {
	inWorld(t, 0, map[string]int{}, func(w *world) {
		w.abandonJoin()
		w.join(w.newHost())
		w.comeBack(w.take(&w.removed))
		w.check()
	})
}
