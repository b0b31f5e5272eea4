package member

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLeaderWithASlowDiskOrLinkMakesWay(t *testing.T) {
	const slowLeaderFactor = 4 // as in package leadership
	for name, slowDown := range map[string]func(*cluster){
		"disk": func(c *cluster) { c.disks[1].slow.Store(int64(19 * time.Millisecond)) },
		"link": func(c *cluster) { c.slowDown(1, 10*time.Millisecond, 1e9) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := ledBy(t, 1, nil)
			slowDown(c)
			before := c.longestWrite(2, 0, func() { time.Sleep(2 * time.Second) })
			c.longestWrite(2, 0, func() { time.Sleep(8 * time.Second) })
			after := c.longestWrite(2, 0, func() { time.Sleep(2 * time.Second) })
			t.Logf("slow %s: a write takes up to %v, and %v after the transfer", name, before, after)
			require.Less(t, after, before/slowLeaderFactor)
		})
	}
}
