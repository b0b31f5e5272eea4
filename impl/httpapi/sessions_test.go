package httpapi

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
)

// A reorderingMember delays each command by the duration in its input, so later ones can overtake.
type reorderingMember struct{ *fakeMember }

func (m reorderingMember) Execute(ctx context.Context, c batch.Command) (string, error) {
	delay, _ := time.ParseDuration(c.Input)
	time.Sleep(delay)
	return m.fakeMember.Execute(ctx, c)
}

// burst executes commands concurrently. They return in the opposite order.
func burst(t *testing.T, c *Client, commands int) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range commands {
		wg.Go(func() {
			input := fmt.Sprint(commands-i, "ms")
			output, err := c.Execute(t.Context(), input)
			assert.NoError(t, err)
			assert.Equal(t, input, output)
		})
		synctest.Wait()
	}
}

func TestSharedClientReusesABoundedNumberOfSessions(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := reorderingMember{newFake(&echo{})}
		c := e.client(e.serve(m))
		for _, commands := range []int{8, 8, maxSessions + 20} {
			burst(t, c, commands)
			assert.EqualValues(t, min(commands, maxSessions), m.machine.Opened())
		}
	})
}

func TestCommandThatWaitsForASessionHasNoEffect(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		c := e.client(e.serve(newBank()))
		for range maxSessions {
			require.NotNil(t, c.state().commands.enter(t.Context()))
		}
		_, err := c.Execute(e.within(time.Second), "a")
		assert.ErrorIs(t, err, context.DeadlineExceeded)
		assert.ErrorContains(t, err, "256 commands in flight")
		assert.NotErrorIs(t, err, member.ErrUnknown)
	})
}

func TestEvictedSessionsFailAtMostOneCommand(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := reorderingMember{newFake(&echo{})}
		c := e.client(e.serve(m))
		evictHalf := func() {
			for range batch.MaxSessions/2 + 1 {
				_, err := m.Execute(t.Context(), batch.Command{})
				require.NoError(t, err)
			}
		}

		// A single caller keeps one session alive, while those of the last burst are evicted.
		burst(t, c, 8)
		for range 2 {
			evictHalf()
			time.Sleep(spareSessionAge)
			burst(t, c, 1)
		}
		burst(t, c, 8)

		evictHalf()
		evictHalf()
		_, err := c.Execute(t.Context(), "a")
		require.ErrorIs(t, err, member.ErrUnknown)
		burst(t, c, 8)
	})
}
