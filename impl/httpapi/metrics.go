package httpapi

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"multipaxos/impl/transport"
	"multipaxos/internal/version"
)

// NewCollector returns a member's metrics for the application's own registry. It needs no Server.
// The metrics have the labels cluster and node, so one registry can hold those of several members.
// Unregister the collector before you register that of a restarted member. It leaves out the go_*
// and process_* metrics. Package member itself does not depend on Prometheus.
//
// It knows no server, so unlike /healthz, its multipaxos_ready ignores an expired certificate of
// the HTTP API. [Server.Collector] reports that expiry, so alert on that too.
func NewCollector(m Member) prometheus.Collector {
	return withMemberLabels(m, statusCollector(func() Status { return StatusOf(m.Status()) }))
}

// Collector returns the metrics of the server itself: its requests and its certificate. They have
// the labels of [NewCollector], which returns the remaining metrics of GET /metrics.
func (s *Server) Collector() prometheus.Collector {
	return withMemberLabels(s.handler.member, s.handler.metrics.server)
}

func withMemberLabels(m Member, c prometheus.Collector) prometheus.Collector {
	s := m.Status()
	return prometheus.WrapCollectorWith(prometheus.Labels{"cluster": s.Cluster, "node": s.Self.String()}, c)
}

// metrics holds the Prometheus metrics of one member and its server. Their help texts are their
// only documentation.
type metrics struct {
	registry *prometheus.Registry // all that GET /metrics returns
	server   *prometheus.Registry // those that do not derive from the member's status
	requests *prometheus.HistogramVec
}

func newMetrics(h *handler) *metrics {
	m := &metrics{registry: prometheus.NewRegistry(), server: prometheus.NewRegistry()}
	m.requests = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "multipaxos_request_seconds",
		Help:    "Latency of HTTP requests, by route and status code.",
		Buckets: prometheus.ExponentialBuckets(0.0005, 2, 15), // up to 8 s
	}, []string{"request", "code"})
	m.server.MustRegister(m.requests, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "multipaxos_request_body_bytes",
		Help: "Total size of the request bodies above 4 KiB that are in flight. The limit is 24 MiB.",
	}, func() float64 { return float64(h.bodyBytes.Load()) }))
	if h.keyPair != nil {
		m.server.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "multipaxos_certificate_end_timestamp_seconds",
			Help: "Earliest expiry in the node's certificate chain, in Unix time; 0 if unreadable. Only with TLS.",
		}, func() float64 {
			end, _, err := h.keyPair.Ends()
			if err != nil {
				return 0
			}
			return float64(end.Unix())
		}))
	}

	m.registry.MustRegister(m.server, statusCollector(h.currentStatus),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

func (m *metrics) instrument(pattern string, next http.Handler) http.Handler {
	return promhttp.InstrumentHandlerDuration(m.requests.MustCurryWith(prometheus.Labels{"request": pattern}), next)
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{})
}

// A metric derives its value from a status of type S.
type metric[S any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(S) float64
}

func gauge[S any](name, help string, value func(S) float64, labels ...string) metric[S] {
	return metric[S]{prometheus.NewDesc("multipaxos_"+name, help, labels, nil), prometheus.GaugeValue, value}
}

func counter[S any](name, help string, value func(S) float64, labels ...string) metric[S] {
	return metric[S]{prometheus.NewDesc("multipaxos_"+name, help, labels, nil), prometheus.CounterValue, value}
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

var memberMetrics = []metric[Status]{
	gauge("ready", "1 if /healthz returns 200.",
		func(s Status) float64 { return boolValue(s.Unready == "") }),
	gauge("votes", "1 if the node is a voting member.",
		func(s Status) float64 { return boolValue(s.Votes) }),
	gauge("failures_tolerated", "Further members that may fail, as the node sees it. Negative without a quorum.",
		func(s Status) float64 {
			if s.Tolerance == nil {
				return -1
			}
			return float64(s.Tolerance.Failures)
		}),
	gauge("learner", "1 if the node follows the log without being a member.",
		func(s Status) float64 { return boolValue(s.Learner) }),
	gauge("foreign_peers", "Nodes that this one rejects, because they belong to another cluster.",
		func(s Status) float64 { return float64(len(s.Foreign)) }),
	gauge("leads", "1 if the node is the leader.",
		func(s Status) float64 { return boolValue(s.Leads) }),
	gauge("ballot", "Number of the highest ballot that the node has promised.",
		func(s Status) float64 { return float64(s.Ballot.N) }),
	gauge("slot", "First slot that the node has not applied.",
		func(s Status) float64 { return float64(s.Slot) }),
	gauge("known_slot", "First slot that the node believes unused. It exceeds multipaxos_slot while the node lags.",
		func(s Status) float64 { return float64(s.Known) }),
	gauge("waiting_commands", "Pending commands of this node's clients.",
		func(s Status) float64 { return float64(s.Waiting) }),
	gauge("stalled_seconds", "Time for which commands, queries or slots have been pending while none of them finished.",
		func(s Status) float64 { return s.Stalled.Seconds() }),
	gauge("queued_seconds", "Age of the oldest call that waits at this node for lack of capacity.",
		func(s Status) float64 { return s.Queued.Seconds() }),
	counter("holds_total", "Waits of over 25 ms before the node forwarded, proposed or dropped a command.",
		func(s Status) float64 { return float64(s.Holds) }),
	counter("held_seconds_total", "Sum of the waits that multipaxos_holds_total counts.",
		func(s Status) float64 { return s.Held.Seconds() }),
	gauge("load_control", "0 if the node serves all calls in order, because of no_load_control.",
		func(s Status) float64 { return boolValue(!s.NoLoadControl) }),
	counter("canceled_calls_total", "Commands and queries whose callers gave up.",
		func(s Status) float64 { return float64(s.Canceled) }),
	gauge("turn_seconds", "Duration of the current event loop iteration. A hung disk makes it grow.",
		func(s Status) float64 { return s.Turn.Seconds() }),
	gauge("log_bytes", "Bytes written to the write-ahead log since the last checkpoint. Estimated after a restart.",
		func(s Status) float64 { return float64(s.LogBytes) }),
	gauge("states_differing", "Members whose state checksum differed from the majority's at the last comparison.",
		func(s Status) float64 { return float64(len(s.Differ)) }),
	gauge("quarantined", "1 if the node's state is known to be wrong, and it serves no requests.",
		func(s Status) float64 { return boolValue(s.Quarantined) }),
	gauge("machine_call_seconds", "Duration of the current call to the state machine.",
		func(s Status) float64 { return s.Applying.Seconds() }),
	counter("machine_slow_calls_total", "Calls to the state machine that took at least a leader timeout.",
		func(s Status) float64 { return float64(s.SlowCalls) }),
	counter("leader_changes_total", "Leader changes seen by the node.",
		func(s Status) float64 { return float64(s.LeaderChanges) }),
	counter("machine_panics_total", "Panics of the state machine.",
		func(s Status) float64 { return float64(s.Panics) }),
	counter("proposals_total", "Batches proposed by the node.",
		func(s Status) float64 { return float64(s.Proposals) }),
	counter("commands_total", "Commands in the batches proposed by the node.",
		func(s Status) float64 { return float64(s.Commands) }),
	counter("reads_total", "Queries served by the node without a log entry.",
		func(s Status) float64 { return float64(s.Reads) }),
	counter("disk_syncs_total", "Fsyncs of the write-ahead log.",
		func(s Status) float64 { return float64(s.Syncs) }),
}

var peerMetrics = []metric[transport.Peer]{
	gauge("peer_connected", "1 if frames can be sent to the peer.",
		func(p transport.Peer) float64 { return boolValue(p.Connected) }, "peer"),
	counter("peer_sent_frames_total", "Frames sent to the peer.",
		func(p transport.Peer) float64 { return float64(p.Sent) }, "peer"),
	counter("peer_dropped_frames_total", "Frames for the peer dropped for lack of a connection or queue space.",
		func(p transport.Peer) float64 { return float64(p.Dropped) }, "peer"),
}

var buildInfo = prometheus.NewDesc("multipaxos_build_info", "Always 1. The label is the version of the binary.",
	[]string{"version"}, nil)

// A statusCollector reads the member's status once for each scrape.
type statusCollector func() Status

func (c statusCollector) Describe(out chan<- *prometheus.Desc) {
	out <- buildInfo
	for _, m := range memberMetrics {
		out <- m.desc
	}
	for _, m := range peerMetrics {
		out <- m.desc
	}
}

func (c statusCollector) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(buildInfo, prometheus.GaugeValue, 1, version.String())
	status := c()
	for _, m := range memberMetrics {
		out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(status))
	}
	for _, p := range status.Peers {
		for _, m := range peerMetrics {
			out <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(p), p.Address.String())
		}
	}
}
