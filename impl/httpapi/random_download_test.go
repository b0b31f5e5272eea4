package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// This file has the downloads of TestRandomClient. A client must wait for as long as a server shows
// signs of life. Until the download begins, it leaves a silent server as for any other request.
// Afterwards, it gives up after this much silence.
const documentedSilence = 15 * time.Second

// A scriptedDownload is the body of a response to GET /snapshot.
type scriptedDownload struct {
	ctx     context.Context
	accept  string
	state   string
	parts   []string
	gap     time.Duration // before each part
	ending  error
	failure error // what Read has returned instead of the rest
}

func (d *scriptedDownload) Read(b []byte) (int, error) {
	if len(d.parts) == 0 {
		if d.ending != io.EOF {
			d.failure = d.ending
		}
		return 0, d.ending
	}
	if d.failure = d.ctx.Err(); d.failure == nil {
		d.failure = sleepUntilDone(d.ctx, d.gap)
	}
	if d.failure != nil {
		return 0, d.failure
	}
	n := copy(b, d.parts[0])
	d.parts = d.parts[1:]
	return n, nil
}

func sleepUntilDone(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

func (s *clientTest) download(call *expectedCall) {
	t, d := s.t, &scriptedDownload{accept: "application/octet-stream", state: fmt.Sprint("state ", s.Uint64())}
	*call, s.transfer = expectedCall{request: "GET /snapshot", harmless: true}, d
	defer s.update(func() {
		assert.Zero(t, s.openBodies, "a response's body was not closed")
		assert.True(t, d.ctx == nil || d.ctx.Err() != nil, "the download's request was not canceled")
	})
	open := s.client.OpenSnapshot
	switch s.IntN(3) {
	case 0:
		state, err := s.client.Snapshot(s.ctx)
		if len(s.calls) > 0 {
			s.checkResult(err)
		} else {
			s.checkDownload(state, err)
		}
		return
	case 1:
		open, d.accept = s.client.OpenBackup, "application/vnd.multipaxos.backup, "+d.accept
	}
	state, err := open(s.ctx)
	if s.checkResult(err); err != nil {
		return
	}
	defer state.Close()
	require.EqualValues(t, len(d.state), state.Size)
	var got strings.Builder
	for pause := pick(s, 0, 20*time.Second); err == nil; {
		if time.Sleep(pause); pause > 0 {
			s.Reach("slow consumer")
		}
		before, start := s.progress, time.Now()
		b := make([]byte, 100)
		var n int
		n, err = state.Read(b)
		got.Write(b[:n])
		require.LessOrEqual(t, time.Since(start), documentedSilence)
		require.True(t, n == 0 || s.progress > before, "OnProgress was not called")
	}
	if err == io.EOF {
		err = nil
	}
	s.checkDownload(got.String(), err)
}

func (s *clientTest) checkDownload(got string, err error) {
	switch d := s.transfer; {
	case d.failure == nil:
		require.NoError(s.t, err)
		require.Equal(s.t, d.state, got)
		require.Less(s.t, d.gap, documentedSilence)
	case d.gap > documentedSilence && s.ctx.Err() == nil:
		s.Reach("stalled download")
		require.ErrorContains(s.t, err, "stalled")
	default:
		require.Error(s.t, err, "an incomplete download has no error")
		require.True(s.t, s.ctx.Err() != nil || d.failure == d.ending, "the client ended a working download: %v", err)
	}
}

// serveDownload prepares a snapshot for some time, during which the server may fall silent.
func (s *clientTest) serveDownload(call *expectedCall, r *http.Request) (*http.Response, error) {
	d, start := s.transfer, time.Now()
	require.Equal(s.t, d.accept, r.Header.Get("Accept"))
	require.NotEmpty(s.t, r.UserAgent(), "Go's default User-Agent would ask for interim responses")
	aliveUntil := start.Add(pick(s, 0, 10*time.Second, time.Hour, time.Hour))
	s.update(func() {
		s.preparing, s.prepared = r.URL.Host, time.Time{}
		s.lastSign, s.aliveUntil, s.probeStyle = start, aliveUntil, s.IntN(4)
	})
	err := sleepUntilDone(r.Context(), pick(s, 0, 0, 14*time.Second, 50*time.Second))
	var silence time.Duration
	s.update(func() { silence, s.prepared = time.Since(s.lastSign), time.Now() })
	timeout := s.attemptTimeout(call.attempts - 1)
	require.LessOrEqual(s.t, silence, timeout)
	if err != nil {
		if s.ctx.Err() == nil {
			s.Reach("silent server")
			require.True(s.t, silence == timeout && time.Since(aliveUntil) >= timeout*3/4,
				"the client gave up after %v of silence", silence)
		}
		call.reason = ""
		return nil, err
	}
	if time.Since(start) > documentedSilence {
		s.Reach("slow snapshot")
	}
	d.ctx, d.parts, d.ending = r.Context(), []string{d.state[:2], d.state[2:4], d.state[4:]}, io.EOF
	if d.gap = pick(s, 0, 0, 14*time.Second, 16*time.Second); s.IntN(5) == 0 {
		d.parts, d.ending = d.parts[:2], io.ErrUnexpectedEOF
	}
	response := s.respond(http.StatusOK, fromNode(), d)
	response.Header.Set("Content-Type", pick(s, strings.Split(d.accept, ", ")...))
	response.ContentLength = int64(len(d.state))
	return response, nil
}

// answerProbe is called by another goroutine. Any response of a member is a sign of life, but a
// proxy's is not.
func (s *clientTest) answerProbe(r *http.Request) (*http.Response, error) {
	alive, style := false, 0
	s.update(func() {
		assert.Equal(s.t, s.preparing, r.URL.Host, "the target of a probe")
		assert.True(s.t, s.prepared.IsZero() || s.prepared.Equal(time.Now()), "a probe after the server's response")
		if alive, style = time.Now().Before(s.aliveUntil), s.probeStyle; alive {
			s.lastSign = time.Now()
		}
	})
	switch {
	case alive && style < 2:
		return s.respond(http.StatusOK, fromNode(), strings.NewReader(`{"live": true}`)), nil
	case alive:
		return s.respond(http.StatusServiceUnavailable, fromNode(), strings.NewReader(`{"error": "blocked"}`)), nil
	case style == 0:
		return s.respond(http.StatusBadGateway, nil, strings.NewReader("<html>")), nil
	case style == 2:
		return s.respond(http.StatusOK, nil, strings.NewReader(`{"signed_in": false}`)), nil
	case style == 1:
		<-r.Context().Done()
	}
	return nil, errors.New("no connection")
}
