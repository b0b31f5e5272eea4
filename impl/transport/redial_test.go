package transport

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// delayDials makes each dial wait for the time that delay returns.
func delayDials(delay func() time.Duration) func(*Options) {
	return func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			select {
			case <-time.After(delay()):
				return dial(ctx, network, address)
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
	}
}

func TestDialWhoseSYNWasLostBeginsAgainWhenThePeerConnects(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		var delay atomic.Int64
		delay.Store(int64(time.Hour)) // the machine of N2 is away
		witness := n.start(1, 2, delayDials(func() time.Duration { return time.Duration(delay.Load()) }))
		time.Sleep(defaultSilence / 10)

		delay.Store(0)
		restarted := n.start(2, 2)
		synctest.Wait()
		requireDelivery(t, witness, restarted, "summary", false)
		requireDelivery(t, witness, restarted, "report", true)
		require.NotContains(t, witness.log.String(), "canceled")
	})
}

func TestSlowDialEndsAlthoughThePeerKeepsConnecting(t *testing.T) {
	const roundTrip = defaultSilence / 4
	withNet(t, func(t *testing.T, n testNet) {
		var arrived atomic.Int32
		n.fakePeer(func(net.Conn, hello) { arrived.Add(1) })
		m := n.start(1, 2, delayDials(func() time.Duration { return roundTrip }))
		time.Sleep(roundTrip / 2)
		for range 5 {
			n.handshake(m, helloFromN2).Close()
			time.Sleep(roundTrip/5 + time.Millisecond)
		}
		require.EqualValues(t, 2, arrived.Load(), "only the first connection of a process restarts the dials")
	})
}
