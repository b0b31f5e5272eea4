package transport

import (
	"cmp"
	"log/slog"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/memnet"
)

// TestRandomOptions draws each option from values on both sides of its limits. Validate must accept
// exactly the combinations in which all are valid. It opens no socket.
func TestRandomOptions(t *testing.T) {
	seeded.Test{First: *firstSeed, Seeds: 4, Short: 1}.Run(t, func(t *testing.T, r *seeded.Run) {
		for range 1000 {
			d := &optionDraw{Run: r, valid: true}
			o := Options{Open: r.IntN(3) == 0, TLS: pick(r, nil, nil, &Files{}), Members: map[paxos.NodeID]string{}}
			o.Cluster = draw(d, []string{"a", "0-a", strings.Repeat("a", 63)},
				"", "-a", "a-", "A", "a.b", "a\n", strings.Repeat("a", 64))
			o.Silence = draw(d, []time.Duration{0, time.Millisecond, time.Hour}, -1, time.Millisecond-1)
			o.MaxFrame = draw(d, []int{0, 1, math.MaxInt32}, -1)
			o.MaxQueue = draw(d, []int{0, 1, math.MaxInt}, -1)
			o.Self = draw(d, []paxos.NodeID{1}, 0, 5)
			protected := o.Open || o.TLS != nil
			o.Members[1], o.Members[2] = d.address(protected, true, "1"), d.address(protected, false, "2")
			o.Members[draw(d, []paxos.NodeID{3, paxos.MaxAddress}, 0, paxos.MaxAddress+1)] =
				draw(d, []string{"127.0.0.1:3"}, o.Members[1], o.Members[2])
			if r.IntN(2) == 0 {
				o.Listen = d.address(protected, true, "65535")
			}
			err := o.Validate()
			require.Equal(t, d.valid, err == nil, "%+v: %v", o, err)
			if o.TLS == nil && r.IntN(10) == 0 {
				d.start(t, o)
			}
		}
	})
}

// start checks that Start and SetAddress apply the same rules, on an in-memory network.
func (d *optionDraw) start(t *testing.T, o Options) {
	network, exposed := memnet.New(), d.IntN(4) == 0
	listener, err := network.Listen(map[bool]string{false: "127.0.0.1:1", true: "192.0.2.1:1"}[exposed])
	require.NoError(t, err)
	o.Listen, o.Listener, o.Dial, o.Log = "", listener, network.Dialer(host(1)), slog.New(slog.DiscardHandler)
	o.Members = map[paxos.NodeID]string{1: "127.0.0.1:1"}
	*d = optionDraw{Run: d.Run, valid: o.Validate() == nil}
	require.False(t, d.valid && exposed && !o.Open, "an unprotected listener is not on loopback")
	if o.Open {
		o.Members[1] = pick(d, "192.0.2.1:1", "0.0.0.0:1", ":0")
	}
	started, err := Start(o, nil)
	if require.Equal(t, d.valid, err == nil, "%+v: %v", o, err); err != nil {
		return
	}
	defer started.Close()
	require.Equal(t, strings.HasPrefix(o.Members[1], "1"), started.Address() != "", "Address of %s", o.Members[1])
	require.Equal(t, cmp.Or(o.MaxFrame, 256<<20), started.options.MaxFrame)
	require.Equal(t, cmp.Or(o.MaxQueue, 64<<20), started.options.MaxQueue)
	address := d.address(o.Open, false, "2")
	require.Equal(t, d.valid, started.SetAddress(pick(d, 2, paxos.MaxAddress), address), "SetAddress(%q)", address)
}

type optionDraw struct {
	*seeded.Run
	valid bool // all values so far
}

func draw[T any](d *optionDraw, valid []T, invalid ...T) T {
	if d.IntN(12) > 0 {
		return pick(d, valid...)
	}
	d.valid = false
	return pick(d, invalid...)
}

func (d *optionDraw) address(protected, own bool, port string) string {
	valid := []string{"127.0.0.1", "127.9.9.9", "[::1]", "[::ffff:127.0.0.1]", "localhost", "LocalHost"}
	invalid := []string{"::1"}
	allow := func(ok bool, hosts ...string) {
		if ok {
			valid = append(valid, hosts...)
		} else {
			invalid = append(invalid, hosts...)
		}
	}
	allow(protected, "192.0.2.1", "10.0.0.1", "[2001:db8::1]", "[fe80::1]", "localhost.invalid", "127.0.0.1.invalid",
		"node.localhost")
	allow(protected && own, "", "0.0.0.0", "[::]")
	return draw(d, valid, invalid...) + draw(d, []string{":" + port}, "/", ":", ":http", ":-1", ":65536")
}
