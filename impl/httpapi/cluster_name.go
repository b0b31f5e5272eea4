package httpapi

import "net/http"

// ClusterHeader is a request header with the name of the cluster that the client means. A node of
// another cluster, which may have got the address of an intended one, refuses the request.
const ClusterHeader = "Multipaxos-Cluster"

// requireOwnCluster refuses requests for another cluster. The status is 503, so that the client
// tries its next node, which may be the right one.
func (h *handler) requireOwnCluster(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// A program's own Member may report no name.
		if wanted := r.Header.Get(ClusterHeader); wanted != "" && h.cluster() != "" && wanted != h.cluster() {
			w.Header().Set("Connection", "close") // A balancer takes only a new connection to another node.
			h.writeError(w, errorf(http.StatusServiceUnavailable,
				"the request is for cluster %.80q, but has reached %s of cluster %q", wanted, h.node(), h.cluster()))
			return
		}
		next.ServeHTTP(w, r)
	})
}
