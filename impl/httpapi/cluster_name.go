package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"unicode"
)

// This file keeps a request out of the wrong cluster, as when a node of another cluster has taken
// over an address. A Client learns the cluster's name from its first successful response and sends
// it in later requests, and a server refuses any other name than its own. Both compare names and
// not cluster IDs, because a restore changes the ID, and must not cut off the running clients.

// ClusterHeader is the header with a cluster's name. In a request, it names the cluster that the
// client means, and a node of another cluster refuses the request. In a response, it names the
// node's cluster.
const ClusterHeader = "Multipaxos-Cluster"

// requireOwnCluster refuses requests for another cluster. The status is 503, so that the client
// tries its next node, which may be the right one.
func (h *handler) requireOwnCluster(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		own := h.cluster() // A program's own Member may report no name.
		if fitsHeader(own) {
			w.Header().Set(ClusterHeader, own)
		}
		if wanted := r.Header.Get(ClusterHeader); wanted != "" && own != "" && wanted != own {
			w.Header().Set("Connection", "close") // A balancer takes only a new connection to another node.
			h.writeError(w, errorf(http.StatusServiceUnavailable,
				"the request is for cluster %.80q, but has reached %s of cluster %q", wanted, h.node(), own))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// fitsHeader reports whether a name would return unchanged in a client's next request. A member
// with a transport of its own may have any name.
func fitsHeader(name string) bool {
	return name != "" && name == strings.TrimSpace(name) && !strings.ContainsFunc(name, unicode.IsControl)
}

// A knownCluster is the cluster that has first served a Client at a list of endpoints.
type knownCluster struct {
	endpoints []string
	name      atomic.Pointer[string] // nil until a response has named the cluster
}

// clusterAt returns what the client knows of the cluster to which a server should belong.
func (c *Client) clusterAt(server string) *knownCluster {
	if !slices.Contains(c.Endpoints, server) { // Send takes a server of any cluster.
		return new(knownCluster)
	}
	stateMu.Lock()
	defer stateMu.Unlock()
	if c.cluster == nil || !slices.Equal(c.cluster.endpoints, c.Endpoints) {
		c.cluster = &knownCluster{endpoints: slices.Clone(c.Endpoints)}
	}
	return c.cluster
}

// addName names the cluster in a request, if the name is known.
func (k *knownCluster) addName(r *http.Request) {
	if name := k.name.Load(); name != nil {
		r.Header.Set(ClusterHeader, *name)
	}
}

// accept learns the name from a successful response. It fails if another name is known by now,
// which happens if concurrent first requests have reached two clusters.
func (k *knownCluster) accept(server string, response *http.Response) error {
	name := response.Header.Get(ClusterHeader)
	if name == "" || k.name.CompareAndSwap(nil, &name) {
		return nil
	}
	if known := *k.name.Load(); name != known {
		return fmt.Errorf("the request is for cluster %.80q, but has reached %s of cluster %.80q", known, server, name)
	}
	return nil
}
