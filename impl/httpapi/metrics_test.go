package httpapi

import (
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

func TestMetricsAreDescribedAndFollowTheStatus(t *testing.T) {
	m := newBank()
	m.status.Peers = []transport.Peer{{Address: 2, Connected: true, Sent: 5}}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(NewCollector(m))
	_, err := registry.Gather()
	require.NoError(t, err)
	withEnv(t, func(t *testing.T, e *env) {
		got := e.do(e.serve(m), "GET /metrics")
		for _, want := range []string{"ready 1", "leads 1", "quarantined 0", `peer_connected{peer="N2"} 1`,
			`peer_sent_frames_total{peer="N2"} 5`} {
			got.expect(t, 200, "\nmultipaxos_"+want+"\n")
		}
	})
}

func TestUnreadableCertificateEndsAtZero(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		ca := newCA(t)
		files := ca.write(ca.Issue("127.0.0.1"))
		require.NoError(t, os.Remove(files.Cert))
		url := e.serveFunc(newHandler(Options{TLS: files}, newBank()).ServeHTTP)
		e.do(url, "GET /metrics").expect(t, 200, "\nmultipaxos_certificate_end_timestamp_seconds 0\n")
	})
}

func TestOneRegistryHoldsSeveralMembersAndTheirServers(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(collectors.NewGoCollector()) // as in the default registry
		var server *Server
		for i, cluster := range []string{"a", "a", "b"} {
			m := newBank()
			m.status.Cluster, m.status.Self, m.status.Slot = cluster, paxos.NodeID(1+i%2), paxos.Slot(10+i)
			server = e.open(Options{}, m)
			e.do("http://"+server.Addr().String(), "GET /status")
			registry.MustRegister(NewCollector(m), server.Collector())
		}

		got := e.do(e.serveFunc(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP), "GET /")
		for _, want := range []string{
			`slot{cluster="a",node="N1"} 10`, `slot{cluster="a",node="N2"} 11`, `slot{cluster="b",node="N1"} 12`,
			`request_seconds_count{cluster="a",code="200",node="N2",request="GET /status"} 1`,
		} {
			got.expect(t, 200, "\nmultipaxos_"+want+"\n")
		}
		served, err := server.handler.metrics.registry.Gather()
		require.NoError(t, err)
		for _, family := range served {
			if strings.HasPrefix(family.GetName(), "multipaxos_") {
				got.expect(t, 200, "# TYPE "+family.GetName()+" ")
			}
		}

		restarted := NewCollector(server.handler.member)
		require.True(t, registry.Unregister(restarted))
		require.NoError(t, registry.Register(restarted))
	})
}
