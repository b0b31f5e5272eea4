// Package damagetest damages the files of an example's store, and checks what its node does then.
package damagetest

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
)

var trials = flag.Uint64("trials", 10, "how often a store is damaged")

const (
	keys     = 300
	pageSize = 4096
	remedy   = "join with an empty"
)

// An Example describes a store with numbered keys.
type Example struct {
	Open    func(dir string) (member.Store, error)
	Restore string // the initial state
	Write   func(key, value int) (command string)
	Read    func(key int) (query string)
}

// Check restarts a cluster of three with a damaged store at N1, many times. N1 must stay right,
// refuse to start or leave service, and name the remedy.
func Check(t *testing.T, e Example) {
	ports, err := freeport.Take(3)
	require.NoError(t, err)
	addresses := map[paxos.NodeID]string{}
	for i, port := range ports {
		addresses[paxos.NodeID(i+1)] = "127.0.0.1:" + port
	}
	intact := t.TempDir()
	for range 2 { // The restart makes Pebble write tables.
		(&cluster{T: t, Example: e, dir: intact, addresses: addresses}).fill()
	}

	outcomes := map[string]int{}
	for seed := range *trials {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Logf("reproduce with: go test -run '%s$' -trials %d", t.Name(), seed+1)
			c := &cluster{T: t, Example: e, dir: t.TempDir(), addresses: addresses}
			require.NoError(t, os.CopyFS(c.dir, os.DirFS(intact)))
			r := rand.New(rand.NewPCG(seed, 0))
			for range 1 + r.IntN(3) {
				c.damage(r)
			}
			outcome := c.observe(r)
			t.Log(outcome)
			outcomes[outcome]++
		})
	}
	t.Log("outcomes:", outcomes)
}

type cluster struct {
	*testing.T
	Example
	dir       string
	addresses map[paxos.NodeID]string
	members   [4]*member.Member

	// These describe N1.
	checksums    atomic.Int32 // counts the checksums that have ended
	failed       atomic.Bool  // the last checksum has failed
	advisedAfter atomic.Int32 // the checksums before its log named the remedy
}

func (c *cluster) start(id paxos.NodeID) (err error) {
	o := member.Options{Cluster: "damage", Self: id, Members: c.addresses, Dir: filepath.Join(c.dir, id.String()),
		Store: c.Open, Join: true, CompareEvery: 500 * time.Millisecond, Log: slog.New(slog.DiscardHandler)}
	switch id {
	case 1:
		o.Log = slog.New(slog.NewTextHandler(logWatcher{c}, nil))
		o.Store = func(dir string) (member.Store, error) {
			s, err := c.Open(dir)
			reader, _ := s.(paxos.Reader)
			return watchedStore{s, reader, c}, err
		}
	case 2:
		o.Join, o.Bootstrap, o.Restore, o.RestoreVersion = false, true, c.Restore, 1
	}
	c.members[id], err = member.Start(o)
	return err
}

func (c *cluster) stop() {
	for _, m := range c.members {
		if m != nil {
			_ = m.Close() // A damaged store may fail again.
		}
	}
}

func (c *cluster) write(key, value int) {
	output, err := c.members[2].Invoke(await.Context(c.T), c.Write(key, value))
	require.NoError(c, err)
	require.Regexp(c, "^ok", output)
}

// fill leaves all keys committed at all nodes, and no state unconfirmed.
func (c *cluster) fill() {
	defer c.stop()
	for id := range c.addresses {
		require.NoError(c, c.start(id))
	}
	for _, m := range c.members[1:] {
		await.Until(c.T, "a vote", func() bool { return m.Status().Votes })
	}
	for key := range keys {
		c.write(key, 1)
	}
	before := c.checksums.Load()
	await.Until(c.T, "comparisons", func() bool {
		c.write(0, 1)
		time.Sleep(50 * time.Millisecond)
		return c.checksums.Load() >= before+3
	})
}

// damage truncates a file, or changes one of its pages that is not blank.
func (c *cluster) damage(r *rand.Rand) {
	paths, _ := filepath.Glob(filepath.Join(c.dir, "N1/stores/*/*"))
	for _, i := range r.Perm(len(paths)) {
		data, err := os.ReadFile(paths[i])
		require.NoError(c, err)
		used := len(strings.TrimRight(string(data), "\x00"))
		if used == 0 {
			continue
		}

		at := r.IntN(used)
		page := data[at/pageSize*pageSize:]
		page = page[:min(len(page), pageSize)]
		switch r.IntN(5) {
		case 0:
			data = data[:at]
		case 1:
			clear(page)
		case 2:
			for i := range page {
				page[i] = byte(r.Uint32())
			}
		case 3:
			copy(page, data[r.IntN(used)/pageSize*pageSize:])
		case 4:
			data[at] ^= 1 << r.IntN(8)
		}
		require.NoError(c, os.WriteFile(paths[i], data, 0o600))
		return
	}
}

// observe starts the cluster, and writes until the outcome is clear.
func (c *cluster) observe(r *rand.Rand) (outcome string) {
	defer c.stop()
	require.NoError(c, c.start(2))
	require.NoError(c, c.start(3))
	c.write(0, 1)
	if err := c.start(1); err != nil {
		require.ErrorContains(c, err, remedy)
		return "refuses to start"
	}

	await.Until(c.T, "N1 to be right, or out of service", func() bool {
		switch m := c.members[1]; {
		case m.Err() != nil:
			require.ErrorContains(c, m.Err(), remedy)
			outcome = "stops"
		case m.Status().Quarantined && c.advisedAfter.Load() > 0:
			outcome = fmt.Sprintf("quarantined after checksum %d", c.advisedAfter.Load())
		case c.checksums.Load() >= 2 && !c.failed.Load() && c.answersAlike(await.Context(c.T)):
			outcome = "stays right"
		default:
			c.write(r.IntN(keys), 1+r.IntN(100))
			time.Sleep(100 * time.Millisecond)
		}
		return outcome != ""
	})
	require.False(c, c.members[2].Status().Quarantined || c.members[3].Status().Quarantined)
	return outcome
}

func (c *cluster) answersAlike(ctx context.Context) bool {
	alike := make(chan bool, keys)
	for key := range keys {
		go func() {
			got, err := c.members[1].Read(ctx, c.Read(key))
			want, peerErr := c.members[2].Read(ctx, c.Read(key))
			alike <- err == nil && peerErr == nil && got == want
		}()
	}
	all := true
	for range keys {
		all = <-alike && all
	}
	return all
}

type logWatcher struct{ c *cluster }

func (w logWatcher) Write(line []byte) (int, error) {
	if strings.Contains(string(line), remedy) {
		w.c.advisedAfter.CompareAndSwap(0, w.c.checksums.Load())
	}
	return len(line), nil
}

type watchedStore struct {
	member.Store
	paxos.Reader
	c *cluster
}

func (s watchedStore) View() (batch.View, error) {
	v, err := s.Store.View()
	if err != nil {
		return nil, s.c.countChecksum(err)
	}
	return watchedView{v, s.c}, nil
}

type watchedView struct {
	batch.View
	c *cluster
}

func (v watchedView) WriteSnapshot(w io.Writer) error {
	return v.c.countChecksum(v.View.WriteSnapshot(w))
}

func (c *cluster) countChecksum(err error) error {
	c.failed.Store(err != nil)
	c.Logf("checksum %d: error %v", c.checksums.Add(1), err)
	return err
}
