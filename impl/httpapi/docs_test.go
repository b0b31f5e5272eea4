package httpapi

import (
	"fmt"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/testenv"
)

// promisedMetrics are the names on which users' dashboards and alerts rely, without their prefix.
const promisedMetrics = `
	ballot build_info canceled_calls_total certificate_end_timestamp_seconds commands_total disk_syncs_total
	failures_tolerated foreign_peers held_seconds_total holds_total known_slot leader_changes_total leads learner
	load_control log_bytes machine_call_seconds machine_panics_total machine_slow_calls_total peer_connected
	peer_dropped_frames_total peer_sent_frames_total proposals_total quarantined queued_seconds reads_total ready
	request_body_bytes request_seconds slot stalled_seconds states_differing turn_seconds votes waiting_commands`

func TestMetricsKeepTheirNames(t *testing.T) {
	m := newBank()
	m.status.Peers = []transport.Peer{{Address: 2}}
	h := newHandler(Options{TLS: &transport.Files{}}, m)
	h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/healthz", nil))
	families, err := h.metrics.registry.Gather()
	require.NoError(t, err)
	var names []string
	for _, f := range families {
		assert.NotEmpty(t, f.GetHelp(), "%s needs a help text, which is its only documentation", f.GetName())
		names = append(names, f.GetName())
	}

	for name := range strings.FieldsSeq(promisedMetrics) {
		assert.Contains(t, names, "multipaxos_"+name)
	}
	page, err := os.ReadFile(testenv.Path("docs/reference/metrics.md"))
	require.NoError(t, err)
	assert.Subset(t, names, regexp.MustCompile(`multipaxos_\w+`).FindAllString(string(page), -1))
}

func TestHTTPReferenceMatchesCode(t *testing.T) {
	page, err := os.ReadFile(testenv.Path("docs/reference/http.md"))
	require.NoError(t, err)
	var routes []string
	for _, r := range newHandler(Options{}, newBank()).routes() {
		routes = append(routes, fmt.Sprintf("| `%s` | %s |", r.pattern, r.access))
	}
	assert.ElementsMatch(t, routes, regexp.MustCompile("(?m)^\\| `[A-Z]+ /.*?` \\| \\w+ \\|").FindAllString(string(page), -1))
	for _, s := range statusCodes {
		assert.Contains(t, string(page), fmt.Sprintf("\n| %d | ", s.code), s.err)
	}
}
