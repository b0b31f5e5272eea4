package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
)

func TestRequestForAnotherClusterIsRefused(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		m := newBank()
		m.status.Cluster = "production"
		url := e.serve(m)
		for _, r := range newHandler(Options{}, m).routes() {
			request := strings.NewReplacer("{member}", "N1", "{account}", "alice").Replace(r.pattern)
			response := e.do(url, request, ClusterHeader, "staging")
			if r.access == publicAccess {
				assert.NotContains(t, response.body, "staging", request)
				continue
			}
			response.expect(t, http.StatusServiceUnavailable, `has reached N1 of cluster \"production\"`)
			assert.Equal(t, "no", response.header.Get(executedHeader), request)
		}

		e.do(url, "GET /accounts/alice", ClusterHeader, "production").expect(t, http.StatusOK, "100")
		e.do(url, "GET /accounts/alice").expect(t, http.StatusOK, "100")
		nameless := e.serve(newBank())
		e.do(nameless, "GET /accounts/alice", ClusterHeader, "staging").expect(t, http.StatusOK, "100")
	})
}

func TestNodeOfAnotherClusterClosesTheConnection(t *testing.T) {
	m := newBank()
	m.status.Cluster = "production"
	r, response := httptest.NewRequest(http.MethodGet, "http://localhost/status", nil), httptest.NewRecorder()
	r.Header.Set(ClusterHeader, "staging")
	Handler(m, discardLog).ServeHTTP(response, r)
	assert.Equal(t, "close", response.Header().Get("Connection"))
}

// nodeOf returns the handler of a node whose state is the name of its cluster.
func nodeOf(cluster string) *handler {
	m := newFake(&readableEcho{echo{cluster}})
	m.status.Cluster = cluster
	return newHandler(Options{Log: discardLog}, m)
}

// reusedAddress returns a URL, and a function that puts another node there.
func (e *env) reusedAddress(first *handler) (url string, replace func(*handler)) {
	var node atomic.Pointer[handler]
	node.Store(first)
	return e.serveFunc(func(w http.ResponseWriter, r *http.Request) { node.Load().ServeHTTP(w, r) }), node.Store
}

// clientCalls has one call for each way in which a Client sends a request.
var clientCalls = map[string]func(context.Context, *Client) (string, error){
	"Read":     func(ctx context.Context, c *Client) (string, error) { return c.Read(ctx, "") },
	"Execute":  func(ctx context.Context, c *Client) (string, error) { return c.Execute(ctx, "production") },
	"Snapshot": func(ctx context.Context, c *Client) (string, error) { return c.Snapshot(ctx) },
	"Send": func(ctx context.Context, c *Client) (string, error) {
		var response textResponse
		err := c.Send(ctx, c.Endpoints[0], http.MethodPost, "/read", "", textRequest{}, &response)
		return response.Output, err
	},
}

func TestClientStaysWithItsCluster(t *testing.T) {
	for name, first := range clientCalls {
		withEnv(t, func(t *testing.T, e *env) {
			url, replace := e.reusedAddress(nodeOf("production"))
			client := e.client(url)
			_, err := first(t.Context(), client)
			require.NoError(t, err, name)

			replace(nodeOf("staging"))
			for laterName, later := range clientCalls {
				ctx, cancel := context.WithTimeout(t.Context(), 1234*time.Millisecond)
				_, err := later(ctx, client)
				cancel()
				assert.ErrorContains(t, err, `has reached N1 of cluster "staging"`, "%s after %s", laterName, name)
				assert.NotErrorIs(t, err, member.ErrUnknown)
			}
			e.do(url, "POST /read {}").expect(t, http.StatusOK, "staging")

			restored := nodeOf("production")
			restored.member.(*fakeMember).status.ClusterID = "new"
			replace(restored)
			output, err := client.Read(t.Context(), "")
			require.NoError(t, err)
			assert.Equal(t, "production", output)
		})
	}
}

func TestClientFollowsItsEndpointsToAnotherCluster(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		east, west := e.serveFunc(nodeOf("east").ServeHTTP), e.serveFunc(nodeOf("west").ServeHTTP)
		read := func(c *Client) string {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			output, err := c.Read(ctx, "")
			require.NoError(t, err)
			return output
		}
		client := e.client(east)
		assert.Equal(t, "east", read(client))
		assert.NoError(t, client.Send(t.Context(), west, http.MethodGet, "/status", "", nil, new(Status)))
		client.Endpoints[0] = west
		assert.Equal(t, "west", read(client))

		copied := *client
		copied.Endpoints = []string{east}
		assert.Equal(t, "east", read(&copied))
		assert.Equal(t, "west", read(client))
	})
}

func TestConcurrentFirstCallsAgreeOnOneCluster(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		var requests atomic.Int32
		production, staging := nodeOf("production"), nodeOf("staging")
		client := e.client(e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) > 1 {
				production.ServeHTTP(w, r)
				return
			}
			time.Sleep(100 * time.Millisecond)
			staging.ServeHTTP(w, r)
		}))
		outputs := make(chan string)
		for range 2 {
			go func() {
				output, _ := client.Read(t.Context(), "")
				outputs <- output
			}()
		}
		assert.Equal(t, []string{"production", "production"}, []string{<-outputs, <-outputs})
	})
}

func TestProbeDoesNotChooseTheCluster(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		production, staging := nodeOf("production"), nodeOf("staging")
		var probes atomic.Int32
		client := e.client(e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				probes.Add(1)
				staging.ServeHTTP(w, r)
				return
			}
			time.Sleep(initialAttemptTimeout - probeInterval/2)
			production.ServeHTTP(w, r)
		}))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		output, err := client.Read(ctx, "")
		require.NoError(t, err)
		assert.Equal(t, "production", output)
		assert.Positive(t, probes.Load())
	})
}

func TestClientWorksWithANameThatNoHeaderCarries(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		for _, name := range []string{"", "east ", "a\nb", "a\x01", "Zürich 1"} {
			client := e.client(e.serveFunc(nodeOf(name).ServeHTTP))
			for range 2 {
				_, err := clientCalls["Send"](t.Context(), client)
				assert.NoError(t, err, "%q", name)
			}
		}
	})
}
