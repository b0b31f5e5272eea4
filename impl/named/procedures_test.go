package named

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/fence"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// writeFenced counts "fenced" at the leader, and returns the count.
func (w *world) writeFenced() int {
	time.Sleep(time.Second) // A membership change ends an epoch.
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
	var leaders sync.WaitGroup
	defer leaders.Wait()
	defer cancel()
	epochs := make(chan *fence.Epoch, 100)
	for _, h := range w.voters {
		leaders.Go(func() {
			_ = fence.Lead(ctx, h.node.Load().Member, func(_ context.Context, e *fence.Epoch) { epochs <- e })
		})
	}
	select {
	case e := <-epochs:
		return increment(w.t, e, "fenced")
	case <-ctx.Done():
		w.t.Fatal("no epoch begins")
		return 0
	}
}

func (w *world) useTLS() {
	authority, ca, _, err := transport.NewAuthority("test")
	require.NoError(w.t, err)
	w.peerTLS = func(id paxos.NodeID) (*transport.Files, error) {
		dir := w.t.TempDir()
		f := &transport.Files{CA: dir + "/ca", Cert: dir + "/cert", Key: dir + "/key"}
		cert, key, err := authority.Issue(transport.MemberName("test", id))
		return f, errors.Join(err,
			os.WriteFile(f.CA, ca, 0o600), os.WriteFile(f.Cert, cert, 0o600), os.WriteFile(f.Key, key, 0o600))
	}
}

func (w *world) backup() string {
	var backup strings.Builder
	require.NoError(w.t, w.voter().node.Load().Backup(w.ctx(), &backup))
	return backup.String()
}

func (h *host) move() { h.ip = strings.Replace(h.ip, "127.0.", "127.1.", 1) }

// setContact edits name.json as the manual says.
func (w *world) setContact(h, contact *host) {
	read := func(h *host) (fields map[string]any) {
		text, err := os.ReadFile(h.dir + "/name.json")
		require.NoError(w.t, err)
		require.NoError(w.t, json.Unmarshal(text, &fields))
		return fields
	}
	fields := read(h)
	fields["Contacts"] = map[string]any{contact.ip + ":1": read(contact)["ID"]}
	require.NoError(w.t, os.WriteFile(h.dir+"/name.json", []byte(layer.JSON(fields)), 0o600))
}

// secondVersion counts the beginning of version 2.
type secondVersion struct{ paxos.StateMachine }

func (secondVersion) Versions() (lowest, highest uint64) { return 1, 2 }

func (s secondVersion) Begin(version uint64) {
	if version == 2 {
		s.Apply("upgrades")
	}
}

// procedures are those of the operator's guide.
var procedures = []struct {
	name string
	tls  bool
	run  func(*world)
}{
	{"backup", false, func(w *world) { w.backup() }},
	{"restore", true, func(w *world) { w.create(w.backup()) }},
	{"salvage", false, func(w *world) {
		w.stopAll()
		s, err := member.SalvageDisks([]string{w.voters[2].dir}, Wrap(fence.Wrap(w.machine)))
		require.NoError(w.t, err)
		w.create(s.Likely)
	}},
	{"replace", true, func(w *world) {
		creator := w.voters[0]
		w.voters = w.voters[1:]
		creator.stop()
		require.NoError(w.t, os.RemoveAll(creator.dir))
		w.join(creator)
	}},
	{"remove", false, func(w *world) {
		leader := w.voters[2]
		w.voters = w.voters[:2]
		require.True(w.t, w.remove(leader))
	}},
	{"move", true, func(w *world) {
		h := w.voters[0]
		h.stop()
		require.NoError(w.t, os.Rename(h.dir, h.dir+"-moved"))
		h.dir += "-moved"
		h.move()
		w.restart(h)
	}},
	{"move all", false, func(w *world) {
		w.stopAll()
		for i, h := range w.voters {
			if h.move(); i > 0 {
				w.setContact(h, w.voters[0])
			}
			require.NoError(w.t, w.start(h))
		}
	}},
	{"upgrade", false, func(w *world) {
		w.machine = func() paxos.StateMachine { return secondVersion{newCounters()} }
		for _, h := range w.voters {
			w.restart(h)
			w.check()
		}
		_, err := w.voter().node.Load().Upgrade(w.ctx())
		require.NoError(w.t, err)
		require.Equal(w.t, 2, increment(w.t, w.voter().node.Load(), "upgrades"))
	}},
}

func TestFencedWriteAndJoinFollowEachProcedure(t *testing.T) {
	for _, p := range procedures {
		t.Run(p.name, func(t *testing.T) {
			inEmptyWorld(t, 0, map[string]int{}, func(w *world) {
				if p.tls {
					w.useTLS()
				}
				// The cluster has come from another system, and its ballot exceeds a new one's.
				w.create(`{"fenced":10}`)
				for i := range 9 {
					h := w.voters[i%3]
					require.NoError(w.t, h.node.Load().TransferLeadership(w.ctx(), h.identity.ID))
				}
				require.Equal(w.t, 11, w.writeFenced())

				p.run(w)
				w.check()
				require.Equal(w.t, 12, w.writeFenced())
				w.join(w.newHost())
				names, err := w.voter().node.Load().Names(w.ctx())
				require.NoError(w.t, err)
				require.Equal(w.t, w.owners, names)

				if p.tls {
					w.peerTLS = nil
					h := w.newHost()
					require.NoError(w.t, w.identify(w.ctx(), h, w.voter().serve))
					require.NoError(w.t, w.start(h))
					time.Sleep(time.Second)
					require.False(w.t, h.node.Load().Status().Joined, "a node without a certificate")
				}
			})
		})
	}
}
