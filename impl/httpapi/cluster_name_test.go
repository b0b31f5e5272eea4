package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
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

// serveAfter starts a node that takes some time for each request, and returns its URL.
func (e *env) serveAfter(delay time.Duration, node *handler) string {
	return e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
		if sleepUntilDone(r.Context(), delay) == nil {
			node.ServeHTTP(w, r)
		}
	})
}

func (e *env) clientOf(cluster string, urls ...string) *Client {
	return &Client{Cluster: cluster, Endpoints: urls, HTTP: e.http}
}

// read returns the state of the node that serves a client.
func (e *env) read(c *Client) string {
	e.t.Helper()
	output, err := c.Read(e.within(time.Minute), "")
	assert.NoError(e.t, err)
	return output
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

// A node of another cluster has the first address. It must not serve even the first call.
func TestClientPassesAnotherCluster(t *testing.T) {
	for name, call := range clientCalls {
		for _, cluster := range []string{"production", ""} {
			withEnv(t, func(t *testing.T, e *env) {
				ours := e.serveAfter(time.Millisecond, nodeOf("production"))
				stranger := e.serveAfter(0, nodeOf("staging"))
				client := e.clientOf(cluster, stranger, ours)
				if cluster == "" {
					client.Endpoints = append(client.Endpoints, e.serveAfter(time.Millisecond, nodeOf("production")))
				}
				if output, err := call(e.within(time.Minute), client); name == "Send" {
					assert.ErrorContains(t, err, `has reached N1 of cluster "staging"`)
				} else {
					assert.NoError(t, err, name)
					assert.Equal(t, "production", output, name)
				}
				e.do(stranger, "POST /read {}").expect(t, http.StatusOK, "staging")
			})
		}
	}
}

func TestClientStaysWithItsCluster(t *testing.T) {
	for name, first := range clientCalls {
		withEnv(t, func(t *testing.T, e *env) {
			url, replace := e.reusedAddress(nodeOf("production"))
			client := e.clientOf("", url)
			_, err := first(t.Context(), client)
			require.NoError(t, err, name)

			replace(nodeOf("staging"))
			for laterName, later := range clientCalls {
				_, err := later(e.within(1234*time.Millisecond), client)
				assert.ErrorContains(t, err, `has reached N1 of cluster "staging"`, "%s after %s", laterName, name)
				assert.NotErrorIs(t, err, member.ErrUnknown)
			}
			e.do(url, "POST /read {}").expect(t, http.StatusOK, "staging")

			restored := nodeOf("production")
			restored.member.(*fakeMember).status.ClusterID = "new"
			replace(restored)
			assert.Equal(t, "production", e.read(client))
		})
	}
}

func TestClientKeepsTheNameWhileItsListsOverlap(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		east, east2 := e.serveAfter(0, nodeOf("east")), e.serveAfter(0, nodeOf("east"))
		west, west2 := e.serveAfter(0, nodeOf("west")), e.serveAfter(0, nodeOf("west"))
		client := e.clientOf("", east)
		assert.Equal(t, "east", e.read(client))
		assert.NoError(t, client.Send(t.Context(), west, http.MethodGet, "/status", "", nil, new(Status)))
		for _, client.Endpoints = range [][]string{{west, west2, east}, {west, west2, east2}, {east}} {
			client.startAt(0)
			assert.Equal(t, "east", e.read(client))
		}
		client.Endpoints[0] = west
		assert.Equal(t, "west", e.read(client))

		copied := *client
		copied.Endpoints = []string{east}
		assert.Equal(t, "east", e.read(&copied))
		assert.Equal(t, "west", e.read(client))
	})
}

func TestCallFailsWhileTheEndpointsDisagree(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		stranger, replace := e.reusedAddress(nodeOf("staging"))
		ours := e.serveAfter(surveyPatience*9/10, nodeOf("production"))
		client := e.clientOf("", stranger, ours, deadURL)
		for name, call := range clientCalls {
			_, err := call(t.Context(), client)
			assert.ErrorContains(t, err, `"production" at `+ours+`, "staging" at `+stranger, name)
			assert.NotErrorIs(t, err, member.ErrUnknown)
		}
		replace(nodeOf("production"))
		assert.Equal(t, "production", e.read(client))
	})
}

func TestNameWithoutAMajorityIsProvisional(t *testing.T) {
	for _, first := range []string{"staging", ""} {
		withEnv(t, func(t *testing.T, e *env) {
			url, replace := e.reusedAddress(nodeOf(first))
			client := e.clientOf("", url, deadURL, deadURL+"0")
			assert.Equal(t, first, e.read(client))

			replace(nodeOf("production"))
			client.Endpoints[1] = e.serveAfter(0, nodeOf("production"))
			assert.Equal(t, "production", e.read(client))
			assert.Equal(t, "production", e.read(client))

			replace(nodeOf("staging"))
			client.Endpoints[2] = e.serveAfter(0, nodeOf("staging"))
			client.startAt(0)
			assert.Equal(t, "production", e.read(client), "a majority has confirmed that name")
		})
	}
}

func TestFirstCallHardlyWaitsForADeadEndpoint(t *testing.T) {
	const latency = time.Millisecond
	withEnv(t, func(t *testing.T, e *env) {
		up, up2 := e.serveAfter(latency, nodeOf("east")), e.serveAfter(latency, nodeOf("east"))
		nameless, silent := e.serveAfter(latency, nodeOf("")), e.silentURL()
		for i, test := range []struct {
			endpoints []string
			wait      time.Duration
		}{
			{[]string{up, silent, up2}, 2 * latency},
			{[]string{nameless, silent, nameless}, 2 * latency},
			{[]string{up, deadURL}, 2 * latency},
			{[]string{up, silent}, initialAttemptTimeout + latency},
			{[]string{silent, up}, initialAttemptTimeout + retryDelay + latency},
		} {
			client, start := e.clientOf("", test.endpoints...), time.Now()
			e.read(client)
			e.read(client)
			assert.Equal(t, test.wait+latency, time.Since(start), "list %d", i)
		}

		start := time.Now()
		_, err := clientCalls["Send"](t.Context(), e.clientOf("", up, silent))
		assert.NoError(t, err)
		assert.Equal(t, surveyPatience+2*latency, time.Since(start))
	})
}

// A short deadline must neither let the quickest endpoint decide, nor keep all calls from a name.
func TestSurveyOutlastsItsCall(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		quick, slow := e.serveAfter(0, nodeOf("east")), e.serveAfter(surveyPatience*9/10, nodeOf("west"))
		for other, want := range map[string]error{e.silentURL(): nil, slow: errSeveralClusters} {
			client := e.clientOf("", quick, other)
			_, err := client.Execute(e.within(surveyPatience*2/3), "east")
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.NotErrorIs(t, err, member.ErrUnknown)
			client.startAt(0)
			_, err = client.Execute(e.within(surveyPatience*2/3), "east")
			require.ErrorIs(t, err, want)
		}
	})
}

// A request without a name would reach the other cluster as soon as that has started.
func TestClientSendsNothingUntilAnEndpointAnswers(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		start := time.Now()
		starting := func(node *handler) string {
			return e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/status" && time.Since(start) < time.Second {
					http.Error(w, "no backend", http.StatusServiceUnavailable)
					return
				}
				node.ServeHTTP(w, r)
			})
		}
		client := e.clientOf("", starting(nodeOf("staging")), starting(nodeOf("east")), starting(nodeOf("east")))
		assert.Equal(t, "east", e.read(client))
		assert.Equal(t, "east", e.read(e.clientOf("", e.serveAfter(3*time.Second, nodeOf("east")))), "a slow link")
	})
}

func TestConcurrentFirstCallsShareOneSurvey(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		var questions atomic.Int32
		node := nodeOf("staging")
		stranger := e.serveFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/status" {
				questions.Add(1)
			}
			node.ServeHTTP(w, r)
		})
		client := e.clientOf("", stranger, e.serveAfter(time.Millisecond, nodeOf("east")),
			e.serveAfter(time.Millisecond, nodeOf("east")))
		var calls sync.WaitGroup
		for range 20 {
			calls.Go(func() { assert.Equal(t, "east", e.read(client)) })
		}
		calls.Wait()
		assert.EqualValues(t, 1, questions.Load())
	})
}

func TestClientWorksWithoutAName(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		named := e.serveAfter(0, nodeOf("east"))
		for _, name := range []string{"", "east ", "a\nb", "a\x01"} {
			url := e.serveAfter(0, nodeOf(name))
			assert.Equal(t, name, e.read(e.clientOf("", url)))
			for _, call := range clientCalls {
				_, err := call(t.Context(), e.clientOf("", url))
				assert.NoError(t, err, "%q", name)
			}
		}
		assert.Empty(t, e.read(e.clientOf("", e.serveAfter(0, nodeOf("")), named)), "beside a member with a name")
		assert.Equal(t, "Zürich 1", e.read(e.clientOf("", e.serveAfter(0, nodeOf("Zürich 1")))))

		onlyReads := http.NewServeMux()
		onlyReads.Handle("/read", nodeOf("east"))
		assert.Equal(t, "east", e.read(e.clientOf("", e.serveFunc(onlyReads.ServeHTTP))))

		_, err := e.clientOf("", e.respond(http.StatusForbidden, `{"error": "denied"}`)).Read(t.Context(), "")
		assert.EqualError(t, err, "denied")
		_, err = e.clientOf("east\n", named).Read(t.Context(), "")
		assert.ErrorContains(t, err, `Client.Cluster "east\n" has a control character`)
	})
}

func TestClientTakesOnlyAMembersResponse(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		node, other := nodeOf("production"), nodeOf("staging")
		nodeURL := e.serveAfter(0, node)
		for want, server := range map[string]http.HandlerFunc{
			"lacks the header Multipaxos-Node": func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", rawType)
				io.WriteString(w, `{"signed_in": false}`)
			},
			"302 Found": func(w http.ResponseWriter, r *http.Request) {
				http.Redirect(w, r, nodeURL+"/status", http.StatusFound)
			},
			`of cluster "staging"`: func(w http.ResponseWriter, r *http.Request) {
				r.Header.Del(ClusterHeader)
				other.ServeHTTP(w, r)
			},
		} {
			url := e.serveFunc(server)
			for name, call := range clientCalls {
				_, err := call(e.within(time.Second+retryDelay/2), e.clientOf("production", url))
				assert.ErrorContains(t, err, want, name)
				if !strings.Contains(want, "staging") {
					_, err = call(e.within(time.Second+retryDelay/2), e.clientOf("", url))
					assert.ErrorContains(t, err, want, name)
				}
			}
		}
	})
}

// A member redirects a path that begins with two slashes, and the client follows no redirect.
func TestEndpointMayEndInASlash(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serveAfter(0, nodeOf("production")) + "/"
		for name, call := range clientCalls {
			for _, cluster := range []string{"production", ""} {
				output, err := call(e.within(time.Minute), e.clientOf(cluster, url))
				assert.NoError(t, err, name)
				assert.Equal(t, "production", output, name)
			}
		}
		isMember, _ := e.clientOf("production", url).probe(t.Context(), url, time.Second)
		assert.True(t, isMember)
	})
}

func TestResponsesMustNotBeCached(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		url := e.serve(newBank())
		for _, path := range []string{"/accounts/alice", "/accounts/nobody", "/snapshot", "/status", "/healthz"} {
			assert.Equal(t, "no-store", e.do(url, "GET "+path).header.Get("Cache-Control"), path)
		}
	})
}
