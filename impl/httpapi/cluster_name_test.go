package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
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
