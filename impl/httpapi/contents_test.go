package httpapi

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/await"
)

// Members reuse calls, channels and buffers. If one were reused too early, a caller would get the
// bytes of another. So this test checks every byte on real sockets, while callers give up at about
// the time of their responses. The race detector also finds the mistakes that happen to do no harm.
func TestEveryByteArrivesAndStaysIntact(t *testing.T) {
	const callers, successes = 12, 25
	for name, useTLS := range map[string]bool{"tcp": false, "tls": true} {
		t.Run(name, func(t *testing.T) {
			c := startContentCluster(t, useTLS)
			ctx := await.Context(t)
			var running sync.WaitGroup
			for i := range callers {
				running.Go(func() { c.call(ctx, rand.New(rand.NewPCG(1, uint64(i))), successes) })
			}
			running.Wait()
			require.NoError(t, ctx.Err())

			for _, m := range c.members {
				require.NoError(t, m.Err())
			}
			for _, text := range c.kept.Range {
				assert.True(t, isIntact(text.(string)), "a kept text has changed: %.60q", text)
			}
			// A damaged frame is sent again, so only the log shows it.
			assert.NotRegexp(t, "checksum mismatch|bad record|frame rejected|invariant", c.log.String())
		})
	}
}

// contentOf returns a text whose first line determines the rest. It has bytes that JSON must escape.
func contentOf(id uint64, lines int) string {
	return fmt.Sprintln(id, lines) + strings.Repeat(fmt.Sprintf("%012x\"\\\x00\n", id), lines)
}

func parseContent(text string) (id uint64, lines int) {
	_, _ = fmt.Sscan(text, &id, &lines)
	return id, max(0, min(lines, len(text)))
}

func isIntact(text string) bool { return text == contentOf(parseContent(text)) }

// A contentCluster is also the state machine of its members, which has no state.
type contentCluster struct {
	t       *testing.T
	members []*member.Member
	client  Client
	kept    sync.Map // its values are all inputs and outputs
	log     syncBuffer
}

func (c *contentCluster) Apply(input string) string {
	assert.True(c.t, isIntact(input), "the state machine got %.60q", input)
	c.kept.Store(&input, input)
	id, lines := parseContent(input)
	return contentOf(id+1, lines)
}

func (c *contentCluster) Read(query string) string { return c.Apply(query) }
func (*contentCluster) Snapshot() string           { return "empty" }
func (*contentCluster) Restore(string) error       { return nil }

func startContentCluster(t *testing.T, useTLS bool) *contentCluster {
	c, ca := &contentCluster{t: t}, newCA(t)
	addresses, listeners := map[paxos.NodeID]string{}, map[paxos.NodeID]net.Listener{}
	for id := paxos.NodeID(1); id <= 3; id++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		addresses[id], listeners[id] = l.Addr().String(), l
	}

	for id, l := range listeners {
		o := member.Options{Cluster: "test", Self: id, Members: addresses, Dir: t.TempDir(), Join: true,
			Machine:   func() paxos.StateMachine { return &struct{ *contentCluster }{c} },
			Log:       slog.New(slog.NewTextHandler(&c.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
			Transport: transport.Options{Listener: l, Dial: dialWithSmallBuffer}}
		if useTLS {
			o.Transport.TLS = ca.write(ca.Issue(transport.MemberName("test", id), "127.0.0.1"))
		}
		simhook.SetFiles.(func(*member.Options, disk.Files))(&o, new(disk.Memory))
		m, err := member.Start(o)
		require.NoError(t, err)
		t.Cleanup(func() { _ = m.Close() })
		server, err := Open(Options{Address: "127.0.0.1:0", Machine: "content", Log: discardLog}, m)
		require.NoError(t, err)
		t.Cleanup(func() { _ = server.Close(context.Background()) })
		c.members = append(c.members, m)
		c.client.Endpoints = append(c.client.Endpoints, "http://"+server.Addr().String())
	}
	createCluster(t, c.members[0])
	return c
}

// dialWithSmallBuffer makes large writes partial.
func dialWithSmallBuffer(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return conn, conn.(*net.TCPConn).SetWriteBuffer(16 << 10)
}

func (c *contentCluster) call(ctx context.Context, random *rand.Rand, successes int) {
	methods := []func(context.Context, string) (string, error){c.client.Execute, c.client.Read}
	for _, m := range c.members {
		methods = append(methods, m.Invoke, m.Read)
	}
	for latency := time.Millisecond; successes > 0 && ctx.Err() == nil; {
		id, lines := random.Uint64N(1<<40), random.IntN(20)
		if random.IntN(10) == 0 {
			lines += 256<<random.IntN(5) - 10 // around the sizes of buffers, from 4 to 64 KiB
		}
		attempt, cancel := context.WithCancel(ctx)
		if random.IntN(2) == 0 {
			time.AfterFunc(time.Duration(random.Float64()*float64(latency)), cancel)
		}

		start := time.Now()
		output, err := methods[random.IntN(len(methods))](attempt, contentOf(id, lines))
		if cancel(); err == nil {
			assert.True(c.t, output == contentOf(id+1, lines), "call %d got %.60q", id, output)
			c.kept.Store(&output, output)
			latency, successes = time.Since(start), successes-1
		}
	}
}
