package httpapi

import (
	"flag"
	"fmt"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/transport"
	"multipaxos/internal/manual"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/markdown"
)

var update = flag.Bool("update", false, "rewrite the generated parts of docs/")

func TestDocs(t *testing.T) {
	m := newBank()
	m.status.Peers = []transport.Peer{{Address: 2}}
	h := newHandler(Options{TLS: &transport.Files{}}, m)
	h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/healthz", nil))
	families, err := h.metrics.registry.Gather()
	require.NoError(t, err)
	table := markdown.Header("metric", "type", "labels", "meaning")
	for _, f := range families {
		var labels []string
		for _, label := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, "`"+label.GetName()+"`")
		}
		if strings.HasPrefix(f.GetName(), "multipaxos_") {
			table += markdown.Row(markdown.Code(f.GetName()), strings.ToLower(f.GetType().String()),
				strings.Join(labels, ", "), f.GetHelp())
		}
	}
	require.NoError(t, manual.Check(testenv.Path("docs/reference/metrics.md"), "metrics", table, *update))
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
