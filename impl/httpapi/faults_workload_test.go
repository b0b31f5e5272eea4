package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"multipaxos/impl/bank"
	"multipaxos/impl/internal/server/backup"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// workload has the operations of the random clients, with the route that each one tests.
var workload = []struct {
	route  string
	weight int
	run    func(*testClient, context.Context) error
}{
	{"POST /execute", 12, (*testClient).executeWithRetries},
	{"POST /execute", 4, (*testClient).executeOnce},
	{"POST /execute", 1, (*testClient).executeWithForgedKey},
	{"POST /execute", 1, (*testClient).executeAtSizeLimit},
	{"POST /execute", 1, (*testClient).executeForOtherSite},
	{"POST /execute", 2, (*testClient).executeMalformed},
	{"/execute", 1, (*testClient).useWrongMethod},
	{"/", 1, (*testClient).useUnknownRoute},
	{"POST /sessions", 1, (*testClient).openSession},
	{"POST /transfers", 4, (*testClient).transferAndReplay},
	{"POST /deposits", 1, (*testClient).deposit},
	{"POST /read", 6, (*testClient).read},
	{"GET /accounts/{account}", 2, (*testClient).balance},
	{"GET /snapshot", 2, (*testClient).snapshot},
	{"PUT /leader/{member}", 1, (*testClient).transferLeadership},
	{"POST /init", 1, (*testClient).bootstrapAgain},
	{"POST /promote/{member}", 1, (*testClient).promoteVoter}, // The operator promotes the learner.
	{"POST /upgrade", 1, (*testClient).upgrade},
	{"DELETE /members/{member}", 1, (*testClient).removeStranger}, // The operator removes real members.
	{"GET /status", 1, (*testClient).status},
	{"GET /healthz", 1, probe("/healthz")},
	{"GET /healthz/live", 1, probe("/healthz/live")},
}

// exemptRoutes gives the reason for each route that the workload lacks.
var exemptRoutes = map[string]string{
	"GET /metrics": "it is slow, because it reads the real /proc; verifyFinalState requests it",
}

// The fault test also verifies that each operation sends a request to the route that it names.
func TestWorkloadCoversEveryRoute(t *testing.T) {
	covered := map[string]bool{}
	for _, op := range workload {
		if !strings.HasPrefix(op.route, "/") { // Without a method, it stands for an error.
			covered[op.route] = true
		}
	}
	routes := newHandler(Options{}, newBank()).routes()
	for _, r := range routes {
		assert.NotEqual(t, covered[r.pattern], exemptRoutes[r.pattern] != "",
			"%s must be either in the workload or exempt with a reason", r.pattern)
	}
	assert.Len(t, routes, len(covered)+len(exemptRoutes))
}

// A testClient runs one operation at a time. Operations return an error if the cluster did not
// respond as a healthy one would, which is a failure only after the faults have ended.
type testClient struct {
	*Client
	*faultCluster
	id         int
	tls        *transport.Files // nil without TLS
	transport  *checkedTransport
	random     *rand.Rand
	restricted bool // it has an application's certificate

	// A second session, for requests that the Client has no method for.
	ownSession, ownSeq uint64
}

// share returns a testClient for another goroutine, with the same Client and certificate.
func (c *testClient) share() *testClient {
	other := *c
	other.random, other.ownSession = rand.New(rand.NewPCG(c.seed, c.random.Uint64())), 0
	return &other
}

func (c *testClient) runRandomOperation() {
	total := 0
	for _, op := range workload {
		total += op.weight
	}
	timeouts := []time.Duration{time.Millisecond, 30 * time.Millisecond, 2 * time.Second, 15 * time.Second}
	ctx, cancel := context.WithTimeout(context.Background(), timeouts[c.random.IntN(len(timeouts))])
	defer cancel()
	for i, n := 0, c.random.IntN(total); n >= 0; i++ {
		if n -= workload[i].weight; n < 0 {
			_ = workload[i].run(c, ctx)
		}
	}
}

func (c *testClient) anyServer() string { return c.Endpoints[c.random.IntN(len(c.Endpoints))] }

// once sends a request without retries, and marks an unknown outcome as the Client does.
func (c *testClient) once(ctx context.Context, r request, response any) error {
	mayHaveEffect, err := c.attempt(ctx, c.anyServer(), 2*requestTimeout, r, response)
	if _, refused := err.(*Refusal); err != nil && !refused && mayHaveEffect {
		return errors.Join(member.ErrUnknown, err)
	}
	return err
}

// parseEcho returns the count in the output of "echo NAME", which must be the caller's own.
func (c *testClient) parseEcho(output, name string, err error) int {
	if err != nil {
		return 0
	}
	count, echoed, _ := strings.Cut(strings.TrimPrefix(output, "ok "), " ")
	assert.Equal(c.t, name, echoed, "a client got another client's response")
	n, err := strconv.Atoi(count)
	assert.NoError(c.t, err)
	return n
}

func (c *testClient) executeWithRetries(ctx context.Context) error {
	if c.random.IntN(20) == 0 {
		cmd := c.oracle.newCommand(poison)
		_, err := c.Execute(ctx, "echo "+cmd.name)
		if assert.Error(c.t, c.retried(ctx, err)) {
			c.oracle.recordResult(cmd, 0, err)
		}
	}
	cmd, padding := c.oracle.newCommand("c"), []int{0, 0, 0, 100, 100, smallBodySize, 100_000}[c.random.IntN(7)]
	output, err := c.Execute(ctx, "echo "+cmd.name+" "+strings.Repeat("\xff", padding))
	c.oracle.recordResult(cmd, c.parseEcho(output, cmd.name, err), err)
	return c.retried(ctx, err)
}

// executeAtSizeLimit meets the limit or exceeds it by one byte. That is expensive, so it is rare.
func (c *testClient) executeAtSizeLimit(ctx context.Context) error {
	if c.random.IntN(5) > 0 {
		return c.executeOnce(ctx)
	}
	cmd, excess := c.oracle.newCommand("c"), c.random.IntN(2)
	input := "echo " + cmd.name + " "
	output, err := c.Execute(ctx, input+strings.Repeat("x", member.MaxCommand+excess-len(input)))
	c.oracle.recordResult(cmd, c.parseEcho(output, cmd.name, err), c.retried(ctx, err))
	if excess > 0 {
		return c.expectRefusal(err, http.StatusRequestEntityTooLarge)
	}
	return err
}

// sendInvalid sends a request that must be refused. NAME in its body stands for a new command.
func (c *testClient) sendInvalid(ctx context.Context, method, path, body string, header ...string) error {
	cmd := c.oracle.newCommand("c")
	cmd.rejected = errors.New("the request was invalid")
	request, err := http.NewRequestWithContext(ctx, method, c.anyServer()+path,
		strings.NewReader(strings.ReplaceAll(body, "NAME", cmd.name)))
	if !assert.NoError(c.t, err) {
		return err
	}
	for i := 0; i < len(header); i += 2 {
		request.Header.Add(header[i], header[i+1])
	}
	response, err := c.HTTP.Do(request)
	if err == nil {
		response.Body.Close() // The transport has checked it.
	}
	return err
}

const validBody = `{"input": "echo NAME"}`

func (c *testClient) executeForOtherSite(ctx context.Context) error {
	return c.sendInvalid(ctx, "POST", "/execute", validBody, "Sec-Fetch-Site", "cross-site")
}

func (c *testClient) useWrongMethod(ctx context.Context) error {
	return c.sendInvalid(ctx, []string{"GET", "PUT", "DELETE"}[c.random.IntN(3)], "/execute", validBody)
}

func (c *testClient) useUnknownRoute(ctx context.Context) error {
	return c.sendInvalid(ctx, "POST", []string{"/", "/execute/x", "/members"}[c.random.IntN(3)], validBody)
}

func (c *testClient) executeMalformed(ctx context.Context) error {
	ctx = context.WithValue(ctx, malformedKey{}, true)
	bodies := []string{"", `"echo NAME"`, `{"input": "echo NAME"`, validBody + validBody, `{"input": 7}`,
		`{"input": "echo NAME", "INPUT": "echo NAME"}`, `{"input": "echo NAME", "other": 1}`,
		`{"input": "echo NAME", "input_base64": "YQ=="}`, `{"input": "echo NAME \ud800"}`}
	keys := []string{"1", "0/1", "4503599627370497/0", "4503599627370497/x", "-1/1", "4503599627370497/1/1"}
	switch c.random.IntN(5) {
	case 0:
		return c.sendInvalid(ctx, "POST", "/execute?output=hex", validBody)
	case 1, 2:
		return c.sendInvalid(ctx, "POST", "/execute", validBody, "Idempotency-Key", keys[c.random.IntN(len(keys))])
	}
	return c.sendInvalid(ctx, "POST", "/execute", bodies[c.random.IntN(len(bodies))])
}

func (c *testClient) executeUnderKey(ctx context.Context, key string) error {
	cmd := c.oracle.newCommand("c")
	var response textResponse
	err := c.once(ctx, request{method: "POST", path: "/execute", key: key, body: newTextRequest("echo " + cmd.name)},
		&response)
	c.oracle.recordResult(cmd, c.parseEcho(response.Output, cmd.name, err), err)
	return err
}

func (c *testClient) executeOnce(ctx context.Context) error { return c.executeUnderKey(ctx, "") }

// executeWithForgedKey uses the numbers of control entries, of members, and of other clusters.
func (c *testClient) executeWithForgedKey(ctx context.Context) error {
	sessions := []uint64{1, 2, 3, 1 << 62, 1<<64 - 1, 1<<64 - 2, c.random.Uint64()}
	err := c.executeUnderKey(ctx, fmt.Sprintf("%d/2", sessions[c.random.IntN(len(sessions))]))
	return c.expectRefusal(err, http.StatusBadRequest, http.StatusGone)
}

// expectRefusal fails the test if a request succeeded, and returns nil for the given status codes.
func (c *testClient) expectRefusal(err error, codes ...int) error {
	assert.Error(c.t, err, "the server accepted a request that deserves one of %v", codes)
	refusal, _ := err.(*Refusal)
	for _, code := range codes {
		if refusal != nil && refusal.Code == code {
			return nil
		}
	}
	return err
}

func (c *testClient) openSession(ctx context.Context) error {
	var opened struct{ Session uint64 }
	if err := c.call(ctx, request{method: "POST", path: "/sessions"}, &opened); err != nil {
		return err
	}
	_, duplicate := c.sessions.LoadOrStore(opened.Session, true)
	assert.False(c.t, duplicate, "session %d was opened twice", opened.Session)
	assert.Less(c.t, opened.Session, uint64(1<<53))
	c.ownSession, c.ownSeq = opened.Session, 0
	return nil
}

// transferAndReplay repeats a successful request at any server, then reuses its key for another.
func (c *testClient) transferAndReplay(ctx context.Context) error {
	if c.ownSession == 0 {
		if err := c.openSession(ctx); err != nil {
			return err
		}
	}
	c.ownSeq++
	cmd := c.oracle.newCommand("c")
	r := request{method: "POST", path: "/transfers", key: fmt.Sprintf("%d/%d", c.ownSession, c.ownSeq),
		body: map[string]any{"from": cmd.name, "to": "bob", "amount": 1}}
	var first, replayed map[string]int
	err := c.retried(ctx, c.call(ctx, r, &first))
	if c.oracle.recordResult(cmd, first["from_balance"], err); err != nil {
		return err
	}
	if err := c.once(ctx, r, &replayed); err != nil {
		return err
	}
	assert.Equal(c.t, first, replayed, "a retry got a different response")
	return c.expectRefusal(c.executeUnderKey(ctx, r.key), http.StatusConflict)
}

func (c *testClient) deposit(ctx context.Context) error {
	cmd := c.oracle.newCommand("c")
	var response struct{ Balance int }
	signature := strings.Fields(bank.DepositWithSerial(teller, cmd.name, 1, 1))[3]
	err := c.once(ctx, request{method: "POST", path: "/deposits", body: map[string]any{
		"account": cmd.name, "amount": 1, "signature": signature}}, &response)
	c.oracle.recordResult(cmd, response.Balance, err)
	return err
}

func (c *testClient) staleness() time.Duration {
	return []time.Duration{0, 0, 50 * time.Millisecond, 2 * time.Second}[c.random.IntN(4)]
}

func (c *testClient) read(ctx context.Context) error {
	stale, name := c.staleness(), fmt.Sprint("q", c.random.Uint32())
	floor := c.oracle.acknowledged(stale)
	c.startAt(c.random.IntN(len(c.Endpoints)))
	output, err := c.ReadWithin(ctx, "echo "+name, stale)
	if assert.NotErrorIs(c.t, c.retried(ctx, err), member.ErrUnknown); err == nil {
		c.oracle.recordRead(c.parseEcho(output, name, nil), floor, stale == 0)
	}
	return err
}

func (c *testClient) balance(ctx context.Context) error {
	stale := c.staleness()
	floor := c.oracle.acknowledged(stale)
	var response struct{ Balance int }
	err := c.once(ctx, request{method: "GET", path: "/accounts/alice?stale=" + stale.String()}, &response)
	if err == nil {
		c.oracle.recordRead(response.Balance, floor, stale == 0)
	}
	return err
}

func (c *testClient) snapshot(ctx context.Context) (err error) {
	floor := c.oracle.acknowledged(0)
	var response struct{ Snapshot string }
	switch c.startAt(c.random.IntN(len(c.Endpoints))); c.random.IntN(3) {
	case 0:
		err = c.once(ctx, request{method: "GET", path: "/snapshot"}, &response)
	case 1:
		response.Snapshot, err = c.Snapshot(ctx)
	default:
		response.Snapshot, err = c.downloadBackup(ctx)
	}
	if c.restricted {
		return c.expectRefusal(err, http.StatusForbidden)
	}
	if err == nil {
		c.oracle.recordSnapshot(response.Snapshot, floor)
	}
	return err
}

func (c *testClient) downloadBackup(ctx context.Context) (string, error) {
	download, err := c.OpenBackup(ctx)
	if c.retried(ctx, err) != nil {
		return "", err
	}
	defer download.Close()
	data, err := io.ReadAll(download)
	if err != nil {
		return "", err
	}
	assert.EqualValues(c.t, download.Size, len(data))
	from, err := backup.NewReader(bytes.NewReader(data))
	if !assert.NoError(c.t, err) {
		return "", err
	}
	assert.Equal(c.t, "ledger", from.Machine)
	state, err := io.ReadAll(from)
	assert.NoError(c.t, err, "a download that ended without an error is incomplete")
	return string(state), err
}

func (c *testClient) transferLeadership(ctx context.Context) error {
	err := c.retried(ctx, c.TransferLeadership(ctx, paxos.NodeID(1+c.random.IntN(len(c.Endpoints)))))
	if c.restricted {
		return c.expectRefusal(err, http.StatusForbidden)
	}
	return err
}

func (c *testClient) upgrade(ctx context.Context) error {
	version, err := c.Upgrade(ctx)
	switch err := c.retried(ctx, err); {
	case c.restricted:
		return c.expectRefusal(err, http.StatusForbidden)
	case err != nil:
		return c.expectRefusal(err, http.StatusConflict) // Another client has upgraded.
	}
	assert.EqualValues(c.t, 2, version)
	c.oracle.recordUpgrade(version)
	return nil
}

func (c *testClient) bootstrapAgain(ctx context.Context) error {
	c.startAt(c.random.IntN(len(c.Endpoints)))
	_, err := c.Bootstrap(ctx)
	return c.expectRefusal(c.retried(ctx, err), http.StatusConflict, http.StatusForbidden)
}

func (c *testClient) promoteVoter(ctx context.Context) error {
	initial := c.options.InitialMembers
	return c.retried(ctx, c.Promote(ctx, initial[c.random.IntN(len(initial))]))
}

func (c *testClient) removeStranger(ctx context.Context) error {
	return c.expectRefusal(c.retried(ctx, c.Remove(ctx, paxos.MaxAddress)), http.StatusNotFound, http.StatusForbidden)
}

func (c *testClient) status(ctx context.Context) error {
	i := c.random.IntN(len(c.Endpoints))
	var s Status
	err := c.Send(ctx, c.Endpoints[i], "GET", "/status", "", nil, &s)
	if err != nil {
		return err
	}
	assert.Equal(c.t, paxos.NodeID(i+1), s.Self)
	assert.Equal(c.t, Unready(s.Status), s.Unready)
	assert.Equal(c.t, fmt.Sprintf("%x", uint64(s.Disk)), s.DiskHex)
	assert.Len(c.t, s.VotersHex, len(s.Voters))
	assert.NotEmpty(c.t, s.BinaryVersion)
	assert.LessOrEqual(c.t, s.Slot, s.Known)
	assert.Empty(c.t, s.Foreign)
	assert.False(c.t, s.Learner && (s.Votes || slices.Contains(c.options.InitialMembers, s.Self)),
		"%v is no learner", s.Self)
	assert.False(c.t, s.Quarantined, "the state machine is deterministic")
	assert.False(c.t, (s.Removed || !s.Joined) && s.Unready == "", "%v cannot be ready", s.Self)
	return nil
}

func probe(path string) func(*testClient, context.Context) error {
	return func(c *testClient, ctx context.Context) error {
		return c.once(ctx, request{method: "GET", path: path}, new(any))
	}
}
