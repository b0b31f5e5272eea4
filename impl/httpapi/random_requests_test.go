package httpapi

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/internal/version"
)

// This file draws the requests of TestRandomRequests, each with the response that it must get.

// A scenario is a request, the member's behavior while it is served, and a prediction.
type scenario struct {
	caller                   *caller
	route                    string // the pattern, which lacks the method if that is wrong
	method, path, host, body string
	query                    url.Values
	header                   http.Header
	crossSite, foreignHost   bool
	allowed                  string        // the path's method
	readPause                time.Duration // between two parts of the response

	statuses []member.Status // one for each three seconds; the last one stays
	delay    time.Duration
	output   string
	err      error
	pieces   int // the size in which the state is written
	failures int // the state can be written this often, or always if it is negative

	refusals    []int // one for each defect of the request; without any, the fields below apply
	call        string
	want        outcome
	took        time.Duration
	interim     int
	contentType string
	truncated   bool
	checkBody   func(body string)

	start time.Time
	calls []string
	ctx   context.Context // of the last call
}

func (p *scenario) target() string { return strings.TrimSuffix(p.path+"?"+p.query.Encode(), "?") }

func (p *scenario) statusAt(elapsed time.Duration) member.Status {
	return p.statuses[min(int(elapsed/(3*time.Second)), len(p.statuses)-1)]
}

// valueOr returns a valid value most of the time. Otherwise, the request deserves 400.
func valueOr[T any](s *serverTest, p *scenario, valid []T, invalid ...T) T {
	if s.IntN(10) > 0 {
		return pick(s, valid...)
	}
	p.refusals = append(p.refusals, http.StatusBadRequest)
	return pick(s, invalid...)
}

var scenarios = []struct {
	route  string
	weight int
	fill   func(*serverTest, *scenario)
}{
	{"POST /execute", 12, func(s *serverTest, p *scenario) { s.fillText(p, s.expectCommand) }},
	{"POST /read", 6, func(s *serverTest, p *scenario) { s.fillText(p, s.expectQuery) }},
	{"POST /sessions", 1, (*serverTest).fillSession},
	{"GET /accounts/{account}", 2, (*serverTest).fillBank},
	{"POST /transfers", 3, (*serverTest).fillBank},
	{"POST /deposits", 2, (*serverTest).fillBank},
	{"POST /init", 3, (*serverTest).fillBootstrap},
	{"POST /promote/{member}", 2, (*serverTest).fillMembership},
	{"DELETE /members/{member}", 2, (*serverTest).fillMembership},
	{"PUT /leader/{member}", 2, (*serverTest).fillMembership},
	{"POST /upgrade", 1, func(s *serverTest, p *scenario) {
		s.expectOptionalCall(p, "Upgrade", map[string]any{"version": 7})
	}},
	{"GET /snapshot", 4, (*serverTest).fillSnapshot},
	{"GET /status", 2, (*serverTest).fillStatus},
	{"GET /healthz", 8, (*serverTest).fillReadiness},
	{"GET /healthz/live", 4, func(s *serverTest, p *scenario) {
		s.expectCode(p, livenessCode(p.statuses[0]), "", map[string]any{"live": true})
	}},
	{"GET /metrics", 1, (*serverTest).fillMetrics},
}

func (s *serverTest) newScenario() *scenario {
	p := &scenario{caller: pick(s, s.callers...), query: url.Values{}, header: http.Header{},
		statuses: []member.Status{randomStatus(s.Run)}, failures: -1}
	var weighted []int
	for i, kind := range scenarios {
		weighted = append(weighted, slices.Repeat([]int{i}, kind.weight)...)
	}
	kind := scenarios[pick(s, weighted...)]
	p.route = kind.route
	p.method, p.path, _ = strings.Cut(p.route, " ")
	kind.fill(s, p)

	switch s.IntN(30) {
	case 0:
		p.allowed, p.route, p.refusals = p.method, p.route[len(p.method)+1:], []int{http.StatusMethodNotAllowed}
		for p.method == p.allowed {
			p.method = pick(s, "GET", "POST", "PUT", "DELETE")
		}
	case 1:
		p.route, p.refusals = "/", []int{http.StatusNotFound}
		p.path += "/x/" + strings.Repeat("x", pick(s, 1, 3000))
	case 2:
		p.crossSite = true
		maps.Copy(p.header, pick(s, http.Header{"Sec-Fetch-Site": {"cross-site"}},
			http.Header{"Origin": {"http://a.invalid"}}))
	case 3, 4:
		p.foreignHost = true
		p.host = pick(s, "a.invalid", "a.invalid:80", "localhost.invalid", "127.0.0.1.invalid:80", "notlocalhost")
	case 5, 6:
		self, err := os.Hostname()
		require.NoError(s.t, err)
		p.host = pick(s, "localhost", "LOCALHOST:80", "[::1]", "[::1]:80", "192.0.2.1",
			self, strings.ToUpper(self)+":80")
	}
	if bank := []string{"/accounts", "/transfers", "/deposits"}; s.options.Machine == "ledger" &&
		slices.ContainsFunc(bank, func(prefix string) bool { return strings.HasPrefix(p.path, prefix) }) {
		p.route, p.refusals = "/", []int{http.StatusNotFound}
	}
	return p
}

// expectCode predicts a response with the given JSON value, or an error that contains reason.
func (s *serverTest) expectCode(p *scenario, code int, reason string, value any) {
	if p.want = (outcome{code, noEffect}); code == http.StatusOK || code == http.StatusInternalServerError {
		p.want.effect = unknownEffect
	}
	p.checkBody = func(body string) {
		if code != http.StatusOK {
			require.Contains(s.t, body, reason)
			return
		}
		want, err := json.Marshal(value)
		require.NoError(s.t, err)
		require.True(s.t, body == string(want)+"\n", "got the body %.300s, want %.300s", body, want)
	}
}

// expectCall predicts a call of the member. That call may fail, or last until the request's
// timeout.
func (s *serverTest) expectCall(p *scenario, call string, value any) {
	p.call, p.delay = call, pick(s, 0, 0, 0, 9*time.Second)
	if s.expectCode(p, http.StatusOK, "", value); s.IntN(3) == 0 {
		failure := pick(s, memberErrors...)
		s.expectCode(p, failure.code, failure.err.Error(), nil)
		p.err, p.want, p.delay = fmt.Errorf("wrapped: %w", failure.err), failure.outcome, pick(s, 0, time.Hour)
	}
	p.took = min(p.delay, 10*time.Second)
}

func (s *serverTest) expectOptionalCall(p *scenario, call string, value any) {
	if s.expectCall(p, call, value); s.basic {
		p.refusals = append(p.refusals, http.StatusNotImplemented)
	}
}

func (s *serverTest) expectCommand(p *scenario, input string, value any) {
	if s.IntN(2) == 0 {
		s.expectCall(p, "Invoke "+input, value)
		return
	}
	numbers := []uint64{1, 2, 1<<52 + s.Uint64N(1000), math.MaxUint64}
	session, seq := pick(s, numbers...), pick(s, numbers...)
	key := fmt.Sprint(session, "/", seq)
	p.header["Idempotency-Key"] = valueOr(s, p, [][]string{{key}}, []string{key, key}, []string{key, "1/9"},
		[]string{pick(s, "1", "0/1", "1/0", "0/0", "1/", "/1", "x/1", "1/x", "-1/1", "1/1/1", "0x1/1",
			"1/18446744073709551616", "18446744073709551616/1", strings.Repeat("1", 3000))})
	s.expectCall(p, fmt.Sprintf("Execute %d %d %d %s", session, seq, seq, input), value)
}

func (s *serverTest) expectQuery(p *scenario, input string, value any) {
	text := valueOr(s, p, []string{"", "", "0", "1ns", "2s", "1h"}, "-1ns", "-2s", "2", "x")
	age, _ := time.ParseDuration(text) // It is 0 for "".
	if text != "" {
		p.query.Set("stale", text)
	}
	if s.basic {
		s.expectCall(p, "Invoke "+input, value)
	} else {
		s.expectCall(p, fmt.Sprintf("ReadWithin %v %s", age, input), value)
	}
}

// textPieces maps parts of a JSON string to their values.
var textPieces = [][2]string{{"a", "a"}, {" <", " <"}, {`\"`, `"`}, {`\\`, `\`}, {`\n`, "\n"}, {`\u0000`, "\x00"},
	{"é€😀", "é€😀"}, {`\ud83d\ude00`, "😀"}, {"\ufffd", "\ufffd"}, {`\ufffd`, "\ufffd"}, {`\uFFFD`, "\ufffd"},
	{`\\ufffd`, `\ufffd`}, {`\\\ufffd`, "\\\ufffd"}}

func (s *serverTest) randomText() (encoded, value string) {
	for range s.IntN(6) {
		piece := pick(s, textPieces...)
		encoded, value = encoded+piece[0], value+piece[1]
	}
	padding := strings.Repeat("x", pick(s, 0, 0, 0, 0, 0, 0, 600, 5000, pick(s, 0, 70_000)))
	return encoded + padding, value + padding
}

func (s *serverTest) fillText(p *scenario, expect func(*scenario, string, any)) {
	encoded, input := s.randomText()
	var field string
	if s.IntN(3) > 0 {
		field = `"input": "` + encoded + valueOr(s, p, []string{""}, "\xff", `\ud800`, `\udc00`) + `"`
	} else {
		input += pick(s, "", "\xff")
		both := valueOr(s, p, []string{"", `"input": "", `}, `"input": "a", `)
		field = both + `"input_base64": "` + base64.StdEncoding.EncodeToString([]byte(input)) + `"`
	}
	s.fillBody(p, []string{field}, `"input": 7`, `"input_base64": "?"`)

	_, p.output = s.randomText()
	p.output += pick(s, "", "", "\xff")
	if s.IntN(100) == 0 && !s.embedded { // A client has 30 s for a response that exceeds the connection's buffer.
		p.output, p.readPause = strings.Repeat("x", 500<<10), pick(s, 4*time.Second, 40*time.Second)
	}
	value := map[string]any{"output": p.output}
	if !utf8.ValidString(p.output) {
		value["output_base64"] = []byte(p.output)
	}
	if encoding := valueOr(s, p, []string{"", "base64"}, "hex", "BASE64"); encoding != "" {
		p.query.Set("output", encoding)
		value = map[string]any{"output_base64": base64.StdEncoding.EncodeToString([]byte(p.output))}
	}
	expect(p, input, value)
	p.truncated = p.err == nil && p.readPause > 30*time.Second
}

// fillBody makes a JSON object of fields, or of something that differs from it by one mistake.
func (s *serverTest) fillBody(p *scenario, fields []string, invalidFields ...string) {
	s.Shuffle(len(fields), func(i, j int) { fields[i], fields[j] = fields[j], fields[i] })
	name, value, _ := strings.Cut(fields[0], ":")
	lower, upper := fields[0], strings.ToUpper(name)+":"+value
	fields[0] = pick(s, lower, lower, upper)
	all := strings.Join(fields, ", ")
	object := "{" + all + "}"
	p.body = valueOr(s, p, []string{object, object, " \n" + object + "\n"}, "", "null", "[]", `"text"`, "{"+all,
		object+object, object+"}", object+" x", "{"+all+"]", "{"+all+", "+lower+"}", "{"+all+", "+upper+"}",
		"{"+all+`, "other": 1}`, "{"+all+`, "`+strings.Repeat("x", 3000)+`": 1}`, "{"+pick(s, invalidFields...)+"}")
}

func (s *serverTest) fillSession(p *scenario) {
	session := 1<<52 + s.Uint64N(1<<52)
	p.output = fmt.Sprint(session)
	s.expectCall(p, "Execute 0 0 0 ", map[string]any{"session": session})
}

func (s *serverTest) fillBank(p *scenario) {
	account := valueOr(s, p, []string{"alice", "A.b-c_1"}, "a b", "a*", strings.Repeat("a", 65))
	amount, first, second := pick(s, 5, -1, int64(math.MaxInt64)), pick(s, 0, 95, s.Int64()), s.Int64()
	value := map[string]any{"balance": first}
	switch p.output = fmt.Sprint("ok ", first); p.path {
	case "/transfers":
		p.output, value = fmt.Sprint(p.output, " ", second), map[string]any{"from_balance": first, "to_balance": second}
		s.fillBody(p, []string{`"from": "` + account + `"`, `"to": "bob"`, fmt.Sprint(`"amount": `, amount)},
			`"from": "a", "to": "b", "amount": 1.5`, `"from": "a", "amount": 1`)
		s.expectCommand(p, fmt.Sprint("transfer ", account, " bob ", amount), value)
	case "/deposits":
		signature := valueOr(s, p, []string{strings.Repeat("A", 86)}, "", "A")
		s.fillBody(p, []string{`"account": "` + account + `"`, fmt.Sprint(`"amount": `, amount),
			`"signature": "` + signature + `"`}, `"amount": "1"`)
		s.expectCommand(p, fmt.Sprint("deposit ", account, " ", amount, " ", signature), value)
	default:
		p.path = "/accounts/" + url.PathEscape(account)
		s.expectQuery(p, "get-balance "+account, value)
	}
	if p.err == nil && s.IntN(2) == 0 {
		outputs := map[string]int{"refused unknown-account bob": 404, "refused wrong-signature": 403,
			"refused insufficient-balance 3": 409, "refused self-transfer": 409, "": 500, "ok": 500, "error x": 500,
			p.output + " 1": 500, p.output + "x": 500, "no" + p.output[2:]: 500, "ok x" + p.output[3:]: 500}
		p.output = pick(s, slices.Sorted(maps.Keys(outputs))...)
		s.expectCode(p, outputs[p.output], p.output, nil)
	}
}

func (s *serverTest) randomMember(p *scenario) string {
	return valueOr(s, p, []string{"N1", "N1", "N2", "N63"}, "N0", "N64", "n1", "1", "N01")
}

func (s *serverTest) fillMembership(p *scenario) {
	name := s.randomMember(p)
	switch p.path = strings.Replace(p.path, "{member}", name, 1); p.method {
	case http.MethodDelete:
		s.expectCall(p, "Remove "+name, map[string]any{"left": name})
	case http.MethodPut:
		s.expectOptionalCall(p, "TransferLeadership "+name, map[string]any{"leader": name})
	default:
		if s.expectOptionalCall(p, "Promote", map[string]any{"voter": name}); name != "N1" {
			p.refusals = append(p.refusals, http.StatusMisdirectedRequest)
		}
	}
}

func (s *serverTest) fillBootstrap(p *scenario) {
	for range s.IntN(3) {
		p.query.Add("absent", s.randomMember(p))
	}
	s.expectOptionalCall(p, fmt.Sprint("Bootstrap ", p.query["absent"]),
		map[string]any{"cluster_id": p.statuses[0].ClusterID})
	if errors.Is(p.err, member.ErrNoMember) {
		s.expectCode(p, http.StatusMisdirectedRequest, "", nil)
	}
	if errors.Is(p.err, member.ErrUnknown) {
		p.checkBody = func(body string) {
			for _, peer := range p.statuses[0].Peers {
				require.Equal(s.t, !peer.Connected, strings.Contains(body, peer.At), "%s", body)
			}
		}
	}
}

func (s *serverTest) whyUnready(status member.Status) string {
	if s.ca != nil && !s.embedded && !s.damaged[s.options.TLS.Cert] && time.Now().After(s.certificate.end) {
		return "expired"
	}
	return whyUnready(status)
}

func (s *serverTest) fillReadiness(p *scenario) {
	if reason := s.whyUnready(p.statuses[0]); reason != "" {
		s.expectCode(p, http.StatusServiceUnavailable, reason, nil)
	} else {
		s.expectCode(p, http.StatusOK, "", map[string]any{"ready": true})
	}
}

func (s *serverTest) fillStatus(p *scenario) {
	status, reason := p.statuses[0], s.whyUnready(p.statuses[0])
	p.want = outcome{http.StatusOK, unknownEffect}
	p.checkBody = func(body string) {
		var got Status
		require.NoError(s.t, json.Unmarshal([]byte(body), &got))
		require.True(s.t, strings.Contains(got.Unready, reason) && (reason == "") == (got.Unready == ""), got.Unready)
		want := Status{status, fmt.Sprintf("%x", uint64(status.Disk)), []voter{}, got.Unready, version.String()}
		for _, v := range status.Voters {
			want.VotersHex = append(want.VotersHex, voter{v.Address, fmt.Sprintf("%x", uint64(v.Disk)), v.From})
		}
		encoded, err := json.Marshal(want)
		require.NoError(s.t, err)
		require.Equal(s.t, string(encoded)+"\n", body)
	}
}

func (s *serverTest) fillMetrics(p *scenario) {
	values := statusMetrics(p.statuses[0])
	values["ready"], values["request_body_bytes"] = s.whyUnready(p.statuses[0]) == "", 0
	values[fmt.Sprintf("build_info{version=%q}", version.String())] = 1
	if s.ca != nil && !s.embedded {
		if values["certificate_end_timestamp_seconds"] = s.certificate.end.Unix(); s.damaged[s.options.TLS.Cert] {
			values["certificate_end_timestamp_seconds"] = 0
		}
	}
	for name, count := range s.counts {
		values[name] = count
	}
	p.want = outcome{http.StatusOK, unknownEffect}
	p.checkBody = func(body string) {
		got, want := map[string]float64{}, map[string]float64{}
		for name, value := range values {
			if b, ok := value.(bool); ok {
				value = map[bool]int{true: 1}[b]
			}
			want[name], _ = strconv.ParseFloat(fmt.Sprint(value), 64)
		}
		for line := range strings.Lines(body) {
			line, ours := strings.CutPrefix(strings.TrimSpace(line), "multipaxos_")
			if ours && !strings.Contains(line, "_bucket{") && !strings.Contains(line, "_sum{") {
				i := strings.LastIndex(line, " ")
				got[line[:i]], _ = strconv.ParseFloat(line[i+1:], 64)
			}
		}
		require.Equal(s.t, want, got)
	}
}

func (s *serverTest) fillSnapshot(p *scenario) {
	const raw, backup = "application/octet-stream", "application/vnd.multipaxos.backup"
	_, prefix := s.randomText()
	p.output = prefix + strings.Repeat(pick(s, "a\"\n", "é", "€", "😀", "aé€😀"), pick(s, 0, 1, 20_000))
	if s.IntN(12) == 0 { // The state is larger than the connection's buffer.
		p.output, p.readPause = strings.Repeat("x", 700<<10), pick(s, 55*time.Second, 130*time.Second)
	} else if i := s.IntN(len(p.output) + 1); s.IntN(3) == 0 {
		p.output = pick(s, p.output[:i]+"\xff"+p.output[i:], p.output+"\xe2\x82")
	}
	p.header["Accept"] = pick(s, nil, nil, []string{"*/*"}, []string{"application/json"}, []string{raw},
		[]string{backup}, []string{backup + ", " + raw}, []string{"text/plain", raw}, []string{raw, backup})
	p.pieces = pick(s, 7, 1000, 32<<10, 1<<20)
	call, want, accept := "Stream", p.output, strings.Join(p.header["Accept"], " ")
	local := !s.basic && s.IntN(5) == 0
	switch {
	case local:
		p.query.Set("local", "true")
		call, p.contentType, want = "StreamLocalBackup", backup, backupHeader+p.output
	case strings.Contains(accept, backup) && !s.basic:
		call, p.contentType, want = "StreamBackup", backup, backupHeader+p.output
	case strings.Contains(accept, raw):
		p.contentType = raw
	}
	if s.basic {
		call = "Snapshot"
	}
	s.expectCall(p, call, nil)
	switch {
	case p.err != nil:
	case p.contentType == "" && !utf8.ValidString(p.output):
		s.expectCode(p, http.StatusNotAcceptable, "", nil)
	case call == "Stream" && s.IntN(10) == 0:
		if p.failures = s.IntN(2); p.failures == 0 {
			s.expectCode(p, http.StatusServiceUnavailable, errStateUnwritable.Error(), nil)
		}
		p.truncated = p.failures == 1 && (p.output != "" || p.contentType == "")
		if p.failures == 0 || p.truncated {
			break
		}
		fallthrough
	default:
		p.truncated = p.readPause > time.Minute
		p.checkBody = func(body string) {
			if decoded := map[string]string{}; p.contentType == "" {
				require.NoError(s.t, json.Unmarshal([]byte(body), &decoded))
				body = decoded["snapshot"]
			}
			require.True(s.t, body == want, "the state differs: got %d bytes, want %d", len(body), len(want))
		}
		if p.truncated {
			s.Reach("aborted download")
		} else if p.readPause > 0 {
			s.Reach("slow download")
		}
	}
	s.delaySnapshot(p, local)
}

// delaySnapshot lets the member take long, while its status changes. The server looks at it every
// three seconds, and must wait unless the node is neither ready nor busy four times in a row.
func (s *serverTest) delaySnapshot(p *scenario, local bool) {
	wantsInterim := true
	if s.IntN(2) == 0 {
		p.header.Set("User-Agent", "curl")
		p.header.Set("Prefer", pick(s, "", "processing"))
		wantsInterim = p.header.Get("Prefer") != ""
	}
	p.delay = pick(s, 0, 0, 7*time.Second, 40*time.Second, 100*time.Second)
	for range int(p.delay / (3 * time.Second)) {
		p.statuses = append(p.statuses, pick(s, p.statuses[len(p.statuses)-1], randomStatus(s.Run)))
	}
	p.took = p.delay
	for elapsed, unready := 3*time.Second, 0; elapsed < p.delay; elapsed += 3 * time.Second {
		status := p.statusAt(elapsed)
		able := whyUnready(status) == "" || local && status.Joined
		if able || status.Turn > 5*status.LeaderTimeout || status.Applying > status.LeaderTimeout {
			if unready = 0; wantsInterim && !p.caller.oldProtocol {
				s.Reach("interim response")
				p.interim++
			}
		} else if unready++; unready == 4 {
			s.Reach("unready download")
			s.expectCode(p, http.StatusServiceUnavailable, whyUnready(status), nil)
			p.took, p.truncated = elapsed, false
			return
		}
	}
}

var errStateUnwritable = errors.New("the state cannot be written")

func (s *serverTest) writeState(w io.Writer) error {
	s.mu.Lock()
	p := s.scenario
	s.mu.Unlock()
	if p.failures--; p.failures == -1 {
		return errStateUnwritable
	}
	for piece := range slices.Chunk([]byte(p.output), p.pieces) {
		if _, err := w.Write(piece); err != nil {
			return err
		}
	}
	return nil
}
