package transport

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

func countingDials(dials *atomic.Int32) func(*Options) {
	return func(o *Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			dials.Add(1)
			return dial(ctx, network, address)
		}
	}
}

// sendHeartbeats acts as a live listener that reads nothing.
func sendHeartbeats(t *testing.T, c net.Conn) {
	for t.Context().Err() == nil && writeMessage(c, reply{Release: oldestRelease, claim: claim{Process: 1}}) == nil {
		select {
		case <-t.Context().Done():
		case <-time.After(defaultSilence / 2):
		}
	}
}

func TestIdleConnectionsAreKept(t *testing.T) {
	for _, secure := range []bool{false, true} {
		withNet(t, func(t *testing.T, n testNet) {
			var dials atomic.Int32
			changes := []func(*Options){countingDials(&dials)}
			if secure {
				changes = append(changes, newCA(t).secure)
			}
			nodes := n.startAll(2, changes...)
			before := dials.Load()
			time.Sleep(time.Minute)
			require.Equal(t, before, dials.Load(), "%s", &nodes[0].log)

			logged := nodes[0].log.String()
			require.NoError(t, nodes[0].Close())
			require.Equal(t, logged, nodes[0].log.String(), "Close is not a failure")
		})
	}
}

// The dialers neither send a hello nor hang up when they are rejected.
func TestSilentDialersOnlyDelayHandshakes(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		m := n.start(1, 2)
		for range 2 * cap(m.handshakes) {
			n.dial(m)
		}
		start := time.Now()
		n.handshake(m, helloFromN2)
		require.Equal(t, 2*(handshakeTimeout+lingerTimeout), time.Since(start))
	})
}

func TestListenerThatNeverRepliesTimesOut(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n.listen(address(2))
		m := n.start(1, 2)
		settle()
		require.Equal(t, "i/o timeout", m.Status()[0].LastError)
	})
}

func TestConnectsAcrossLinkSlowerThanTheTimeout(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n.SetLatency(defaultSilence * 3 / 2)
		nodes := n.startAll(2)
		time.Sleep(time.Minute)
		require.True(t, nodes[0].Send(2, []byte("ping"), false))
		require.Equal(t, "N1 ping", <-nodes[1].received)
	})
}

// A scriptedListener calls accept in place of Accept.
type scriptedListener struct {
	net.Listener
	accept func(net.Listener) (net.Conn, error)
}

func (l scriptedListener) Accept() (net.Conn, error) { return l.accept(l.Listener) }

func (n testNet) startAccepting(accept func(net.Listener) (net.Conn, error)) *node {
	o := n.options(1, 2)
	o.Listener = scriptedListener{n.listen(address(1)), accept}
	return startNode(n.t, o)
}

func TestAcceptErrorsAreLoggedAndRetried(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		start := time.Now()
		m := n.startAccepting(func(l net.Listener) (net.Conn, error) {
			if time.Since(start) < time.Second {
				return nil, errors.New("too many open files")
			}
			return l.Accept()
		})
		n.handshake(m, helloFromN2)
		require.Contains(t, m.log.String(), `msg="cannot accept connection" error="too many open files"`)
	})
}

func TestConnectionAcceptedDuringCloseIsClosed(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		m := n.startAccepting(func(l net.Listener) (net.Conn, error) {
			defer time.Sleep(time.Second)
			return l.Accept()
		})
		n.dial(m).Close()
		synctest.Wait()
		require.NoError(t, m.Close())
		require.Zero(t, n.OpenConns())
	})
}

func TestPeerThatStopsReadingIsDisconnected(t *testing.T) {
	for _, test := range []struct {
		heartbeats bool
		within     time.Duration
	}{{true, writeTimeout}, {false, defaultSilence + defaultSilence/heartbeatsPerTimeout}} {
		withNet(t, func(t *testing.T, n testNet) {
			var stuck atomic.Bool
			frames := make(chan string, 100)
			n.fakePeer(func(c net.Conn, h hello) {
				if !h.Bulk && stuck.CompareAndSwap(false, true) {
					if test.heartbeats {
						sendHeartbeats(t, c)
					}
					return
				}
				go sendHeartbeats(t, c)
				for frame, err := readFrame(c, nil, 100); err == nil; frame, err = readFrame(c, nil, 100) {
					if len(frame) > 0 {
						frames <- string(frame)
					}
				}
			})
			m := n.start(1, 2)
			synctest.Wait()
			require.True(t, m.Send(2, make([]byte, 1<<20), false))
			synctest.Wait()
			require.True(t, m.Send(2, []byte("stale"), false))
			synctest.Sleep(test.within)
			status := m.Status()[0]
			require.False(t, status.Connected)
			require.Equal(t, "i/o timeout", status.LastError)
			require.EqualValues(t, 1, status.Dropped)

			settle()
			require.True(t, m.Send(2, []byte("fresh"), false))
			require.Equal(t, "fresh", <-frames)
		})
	}
}

// The dialer stays alive, so only the listener's blocked heartbeats can end the connection.
func TestDialerThatStopsReadingIsDisconnected(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		m := n.start(1, 2)
		c := n.handshake(m, helloFromN2)
		for range time.Hour / (5 * defaultSilence) {
			c.Write(appendFrame(nil, nil))
			time.Sleep(5 * defaultSilence)
		}
		require.False(t, m.Status()[0].Receiving)
	})
}

func TestConnectedIgnoresTheBulkStream(t *testing.T) {
	for _, bulk := range []bool{false, true} {
		withNet(t, func(t *testing.T, n testNet) {
			n.fakePeer(func(c net.Conn, h hello) {
				if h.Bulk == bulk {
					c.Close()
				}
			})
			m := n.start(1, 2)
			synctest.Wait()
			require.Equal(t, bulk, m.Connected(2))
		})
	}
}

func TestNewConnectionClosesThePreviousOne(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		m := n.start(1, 2)
		first, start := n.handshake(m, helloFromN2), time.Now()
		n.handshake(m, helloFromN2)
		_, err := io.Copy(io.Discard, first)
		require.NoError(t, err)
		require.Zero(t, time.Since(start))
	})
}

// Nothing takes frames from this queue, so put must have written them.
func TestSmallFramesAreWrittenDirectly(t *testing.T) {
	listeners, addresses := tcpListeners(t, 1)
	for _, secure := range []bool{false, true} {
		c, err := net.Dial("tcp", addresses[1])
		require.NoError(t, err)
		defer c.Close()
		peer, err := listeners[1].Accept()
		require.NoError(t, err)
		defer peer.Close()
		if secure {
			c, _ = secureBothEnds(t, c, peer)
		}

		q := newSendQueue(DefaultMaxQueue)
		q.setConn(c)
		for _, size := range []int{10, 10, maxDirectWrite + 1, 10} {
			require.True(t, q.put(make([]byte, size)))
		}
		sent, _ := q.counts()
		assert.EqualValues(t, 2, sent)
		assert.Len(t, q.take(sendBatch{}).bytes.head, 2*frameHeaderSize+maxDirectWrite+11)
	}
}

// An operator reads the status to find out why a connection has ended.
func TestStatusTellsAHangUpFromAStalledFrame(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n.fakePeer(func(c net.Conn, _ hello) { sendHeartbeats(t, c) })
		m := n.start(1, 2)
		n.handshake(m, helloFromN2).Close()
		synctest.Wait()
		assert.Empty(t, m.Status()[0].LastError)

		n.handshake(m, helloFromN2).Write(appendFrame(nil, []byte("frame"))[:3])
		time.Sleep(time.Minute)
		assert.Contains(t, m.Status()[0].LastError, "timeout")
	})
}

type unwritableConn struct{ net.Conn }

func (unwritableConn) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestFailedHelloIsReportedAtOnce(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		n.listen(address(2))
		m := n.start(1, 2, func(o *Options) {
			o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				c, err := n.Dialer(host(1))(ctx, network, address)
				return unwritableConn{c}, err
			}
		})
		synctest.Wait()
		assert.Contains(t, m.Status()[0].LastError, "broken pipe")
	})
}

func TestProcessThatDiesInItsHandshakeDoesNotKeepOutTheNext(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		var hasDied atomic.Bool
		m := n.startAccepting(func(l net.Listener) (net.Conn, error) {
			c, err := l.Accept()
			if !hasDied.Swap(true) {
				c = unwritableConn{c}
			}
			return c, err
		})
		h := helloFromN2
		h.Process = 1
		require.NoError(t, writeMessage(n.dial(m), h))
		synctest.Wait()
		h.Process++
		n.handshake(m, h)
	})
}

// A node that joins needs a connection back, and may not listen yet when it is first dialed.
func TestNonMemberIsDialedWhileEitherOfItsStreamsIsOpen(t *testing.T) {
	for _, bulk := range []bool{false, true} {
		withNet(t, func(t *testing.T, n testNet) {
			m, h := n.start(1, 1), helloFromN2
			h.At, h.Bulk = address(2), bulk
			n.handshake(m, h)
			synctest.Wait()
			n.fakePeer(func(c net.Conn, _ hello) { sendHeartbeats(t, c) })
			settle()
			assert.True(t, m.Connected(2))
		})
	}
}

func TestUnchangedMembershipDoesNotDefeatTheBackoff(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		var dials atomic.Int32
		m := n.start(1, 2, countingDials(&dials))
		synctest.Wait()
		before := dials.Load()
		m.SetMembers(paxos.AddressesOf(1, 2))
		synctest.Wait()
		assert.Equal(t, before, dials.Load())
	})
}

// A peer that is rejected dials again every second, perhaps for months.
func TestEndedConnectionIsFreed(t *testing.T) {
	withNet(t, func(t *testing.T, n testNet) {
		type trackedConn struct{ net.Conn }
		accepted := make(chan weak.Pointer[trackedConn], 2)
		m := n.startAccepting(func(l net.Listener) (net.Conn, error) {
			c, err := l.Accept()
			tracked := &trackedConn{c}
			accepted <- weak.Make(tracked)
			return tracked, err
		})
		n.dial(m).Close()
		settle()
		runtime.GC()
		assert.True(t, (<-accepted).Value() == nil)
	})
}

// After a failed write a stream must reconnect, or it would lose frames or send them after a gap.
func TestFrameThatCannotBeEncryptedOrCompletedIsAnError(t *testing.T) {
	listeners, addresses := tcpListeners(t, 1)
	raw, err := net.Dial("tcp", addresses[1])
	require.NoError(t, err)
	defer raw.Close()
	peer, err := listeners[1].Accept()
	require.NoError(t, err)
	defer peer.Close()
	c, _ := secureBothEnds(t, raw, peer)
	q := newSendQueue(DefaultMaxQueue)
	q.setConn(c)
	send := func(to net.Conn) error {
		require.True(t, q.put([]byte("frame")))
		defer q.finishWrite()
		return q.write(to, q.take(sendBatch{}))
	}

	require.NoError(t, raw.SetWriteDeadline(time.Unix(1, 0))) // The direct write leaves all bytes.
	require.ErrorContains(t, send(unwritableConn{raw}), "broken pipe")
	require.NoError(t, c.CloseWrite())
	require.Error(t, send(raw))
}
