package httpapi

import (
	"os"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/transport"
)

func TestMetricsAreDescribedAndFollowTheStatus(t *testing.T) {
	m := newBank()
	m.status.Peers = []transport.Peer{{Address: 2, Connected: true, Sent: 5}}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(statusCollector{newHandler(Options{}, m)})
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
