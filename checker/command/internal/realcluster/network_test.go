package realcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestConnectedMajorities(t *testing.T) {
	want := map[string]group{
		"isolated-leader":             {n2, n3},
		"leader-packets-lost":         {n2, n3},
		"leader-cannot-dial":          {n2, n3},
		"leader-cannot-dial-follower": {n1, n2, n3},
		"follower-cannot-dial-leader": {n1, n2, n3},
		"chain":                       {n1, n2, n3},
		"nobody-can-dial-leader":      {n2, n3, n4, n5},
		"leader-in-minority":          {n3, n4, n5},
		"leader-reaches-one":          {n2, n3, n4, n5},
		"leader-reaches-two":          {n1, n2, n3, n4, n5},
		"bridge":                      {n1, n2, n3, n4, n5},
	}
	got := map[string]group{}
	for _, cut := range Cuts() {
		got[cut.Name] = cut.connected()
	}
	assert.Equal(t, want, got)

	halves := Cut{nodes: 4, drops: partition(group{n1, n2}, group{n3, n4})}
	assert.Empty(t, halves.connected())
}

func TestRoundChecksWaits(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	for _, c := range []struct {
		name             string
		node, start, end int
		summary, failure string
	}{
		{"at the bound", n2, 11, 17, "N2 6.0; after healing 0.0", ""},
		{"before the cut", n2, 0, 11, "N2 1.0; after healing 0.0", ""},
		{"in the minority", n1, 10, 27, "N1 (15.0); after healing 2.0", ""},
		{"answered only after healing", n3, 18, 26, "N3 7.0; after healing 1.0",
			"round: a write at N3 waited for 7.0 s in a majority whose links all work, want at most 6s"},
		{"slow to recover", n1, 10, 32, "N1 (15.0); after healing 7.0",
			"round: a write at N1 waited for 7.0 s after the cut had healed, want at most 6s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := round{name: "round", cut: Cut{nodes: 3, drops: partition(group{n1}, group{n2, n3})},
				clients: []*pinnedClient{{node: c.node, calls: []interval{{at(c.start), at(c.end)}}}},
				cutAt:   at(10), healedAt: at(25)}
			assert.Equal(t, c.summary, r.summary(false))
			assert.Empty(t, r.summary(true))
			if c.failure == "" {
				assert.NoError(t, r.check())
			} else {
				assert.EqualError(t, r.check(), c.failure)
			}
		})
	}
}

func TestRoundGivesReadsTheirOwnBound(t *testing.T) {
	start := time.Unix(0, 0)
	reader := &pinnedClient{node: n2, reads: true, calls: []interval{{start, start.Add(readBound)}}}
	r := round{name: "round", cut: Cut{nodes: 3}, clients: []*pinnedClient{reader},
		cutAt: start, healedAt: start.Add(cutDuration)}
	assert.NoError(t, r.check())

	reader.calls[0].end = start.Add(readBound + time.Second)
	assert.ErrorContains(t, r.check(), "a read at N2 waited for 11.0 s")
}
