//go:build unix

package nodes

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

const childArg = "-as-node"

// TestMain lets the test binary serve as a node.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == childArg {
		runRingNode(os.Args[2])
		return
	}
	os.Exit(m.Run())
}

// runRingNode is Chang and Roberts' election in a ring of three, with a fault when it first
// receives a message.
func runRingNode(fault string) {
	var id int
	var leads, inStep bool
	send := func(dest, format string, args ...any) {
		fmt.Printf(`{"src":"n%d","dest":%q,"body":{%s}}`+"\n", id, dest, fmt.Sprintf(format, args...))
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var m struct {
			Body struct {
				Type, Order, Condition string
				NodeID                 string `json:"node_id"`
				Number                 int
				States                 []bool
			}
		}
		if err := json.Unmarshal(lines.Bytes(), &m); err != nil {
			panic(err)
		}
		if inStep && m.Body.Type != "status" {
			panic("a step does not end with a status request")
		}
		inStep = m.Body.Type != "status"
		switch b := m.Body; {
		case b.Type == "init":
			id, leads = int(b.NodeID[1]-'0'), leads && fault == "no-reset"
			if fault == "sends-at-init" {
				send("n1", `"type":"hello"`)
			}
		case b.Type == "status" && fault == "opaque":
			send("c0", `"type":"status_ok","leads":%t`, leads)
		case b.Type == "status":
			send("c0", `"type":"status_ok","leads":%t,"state":%[1]t`, leads)
		case b.Type == "evaluate":
			send("c0", `"type":"evaluate_ok","holds":%t`, b.States[b.Condition[1]-'1'] == (len(b.Condition) == 2))
		case b.Type == "order" && b.Order != "campaign":
			send("c0", `"type":"refuse"`)
		case b.Type == "order":
			send(fmt.Sprint("n", id%3+1), `"type":"elect","number":%d`, id)
		case misbehave(fault, send):
		case b.Number == id:
			leads = true
		case b.Number > id || fault == "forwards-all" || fault == "opaque":
			send(fmt.Sprint("n", id%3+1), `"number":%d,"type":"elect"`, b.Number)
		}
	}
}

// misbehave carries out a fault that replaces a step, and reports whether it is one.
func misbehave(fault string, send func(dest, format string, args ...any)) bool {
	switch kind, text, _ := strings.Cut(fault, ":"); kind {
	case "exits":
		fmt.Fprintln(os.Stderr, "last words")
		os.Exit(1)
	case "hangs": // It and a grandchild keep the FIFO "alive" open.
		alive, err := os.OpenFile("alive", os.O_WRONLY, 0)
		if err != nil {
			panic(err)
		}
		grandchild := exec.Command("sleep", "600")
		grandchild.Stdout = alive
		if err := grandchild.Start(); err != nil {
			panic(err)
		}
		fmt.Fprintln(alive, "started")
		time.Sleep(10 * time.Minute)
	case "floods":
		for padding := strings.Repeat("x", 1<<19); ; {
			send("c0", `"type":"init_ok","text":%q`, padding)
		}
	case "long-line":
		fmt.Println(strings.Repeat("x", 2<<20))
	case "prints":
		fmt.Println(text)
	case "reports":
		send("c0", "%s", text)
	case "sends":
		send("n1", "%s", text)
	default:
		return false
	}
	return true
}

// writeRing writes a model file for the ring with a fault and further keys.
func writeRing(t *testing.T, fault, keys string) string {
	self, err := os.Executable()
	require.NoError(t, err)
	command, err := json.Marshal([]string{self, childArg, fault})
	require.NoError(t, err)
	return writeModels(t, fmt.Sprintf(`[{"name": "ring", "size": 3, "command": %s,
		"may": ["N2 campaign", "N3 campaign"] %s}]`, command, keys))
}

func writeModels(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "models.json")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func checkFile(ctx context.Context, path string, args ...string) (code int, stdout, stderr string) {
	var out, errs strings.Builder
	code = CheckFile(ctx, &out, &errs, "check nodes", append([]string{path, "-pages", filepath.Dir(path)}, args...))
	return code, out.String(), errs.String()
}

func TestSubprocessVerdicts(t *testing.T) {
	for _, test := range []struct {
		fault, keys string
		args        []string
		code        int
		want        string
	}{
		{"", `, "sometimes": ["N3"], "eventually": ["N3"], "invariants": ["N2 does not"]`, nil, 0, "ring: 10 states"},
		{"", `, "invariants": ["N3 does not"]`, nil, 1, `after 4 steps: invariant: "N3 does not" does not hold`},
		{"", `, "sometimes": ["N2"]`, nil, 1, `sometimes: no run reaches "N2"`},
		{"", `, "crashes": 1`, nil, 2, `no run took "crash"`},
		{"forwards-all", "", nil, 1, "after 8 steps: election safety: N2 and N3 both lead"},
		{"forwards-all", "", []string{"-random", "-steps", "40"}, 1, "VIOLATION of model ring after 8 steps"},
		{"opaque", `, "fifo": true`, nil, 1, "after 8 steps: election safety"},
		{"opaque", "", nil, 2, `reports no "state"`},
		{`reports:"type":"error","text":"oops"`, "", nil, 1, "after 2 steps: assertion: oops"},
	} {
		path := writeRing(t, test.fault, test.keys)
		code, stdout, stderr := checkFile(t.Context(), path, test.args...)
		require.Equal(t, test.code, code, stdout+stderr)
		require.Contains(t, stdout+stderr, test.want)
		if strings.Contains(test.want, " steps") {
			require.FileExists(t, filepath.Join(filepath.Dir(path), "ring.html"))
		}
	}
}

func TestLongBrokenChildIsNoViolation(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for fault, want := range map[string]string{
		"exits":                           "(exit status 1); its standard error ends with:\nlast words",
		"floods":                          "bytes in one response",
		"long-line":                       "wrote a line of more than",
		"prints:debug output":             "wrote an invalid line: invalid character 'd'",
		`prints:{"src":"n9","dest":"c0"}`: `"src" is "n9"`,
		`reports:"type":"status_ok","leader":true`:             `unknown field "leader"`,
		`reports:"type":"status_ok","commit":-1`:               `cannot be a JSON number -1`,
		`reports:"type":"answer","call":"x"`:                   `an answer needs "call" and "index"`,
		`reports:"type":"hello"`:                               `unknown type "hello"`,
		`sends:"number":1`:                                     `the body has no "type"`,
		`sends:"type":"init"`:                                  `the type "init" is reserved`,
		`reports:"type":"status_ok","log":[{"data":"\udcff"}]`: `unpaired surrogate \udcff`,
		`sends:"type":"a","b":{"1":1,"\u0031":2}`:              `duplicate field "1"`,
		"sends-at-init":                                        `must respond to "init" with nothing`,
		"no-reset":                                             `"init" `,
	} {
		for _, args := range [][]string{nil, {"-random", "-runs", "50", "-steps", "40"}} {
			if fault == "floods" && args != nil {
				continue
			}
			// With this Finds, any violation would give the exit code 0.
			path := writeRing(t, fault, `, "finds": ":"`)
			code, stdout, stderr := checkFile(t.Context(), path, args...)
			require.Equal(t, 2, code, "%s %v: %s%s", fault, args, stdout, stderr)
			require.Contains(t, stderr, want)
			require.NotRegexp(t, "VIOLATION|[cC]omplete", stdout)
			if !strings.Contains(stderr, "during the setup") {
				require.Regexp(t, `(?s)NO VERDICT for model ring after \d+ steps.*● campaign.*elect.*Reproduce it`, stdout,
					"%s %v: %s", fault, args, stderr)
				require.FileExists(t, filepath.Join(filepath.Dir(path), "ring.html"))
			}
		}
	}
}

func TestChildThatDoesNotRespond(t *testing.T) {
	path := writeModels(t, `[{"name": "m", "size": 1, "command": ["sleep", "600"], "timeout": 0.01}]`)
	code, _, stderr := checkFile(t.Context(), path)
	require.Equal(t, 2, code)
	require.Contains(t, stderr, "did not respond within 10ms")
}

func TestNoDescendantOutlivesTheCommand(t *testing.T) {
	path := writeRing(t, "hangs", "")
	fifo := filepath.Join(filepath.Dir(path), "alive")
	require.NoError(t, syscall.Mkfifo(fifo, 0o600))
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan int)
	go func() {
		code, _, _ := checkFile(ctx, path)
		ended <- code
	}()
	alive, err := os.Open(fifo)
	require.NoError(t, err)
	defer func() { _ = alive.Close() }()
	_, err = io.ReadFull(alive, make([]byte, len("started\n")))
	require.NoError(t, err)
	interrupt()
	require.Equal(t, 2, <-ended)
	_, err = io.ReadAll(alive) // This returns only when the child and the grandchild have ended.
	require.NoError(t, err)
}

func TestInvalidModelFiles(t *testing.T) {
	const valid = `{"name": "a", "size": 1, "command": ["true"]}`
	for text, want := range map[string]string{
		"":                                     "models.json:1: incomplete JSON",
		"[]":                                   "models.json:1: the file must hold an array of models",
		valid:                                  "models.json:1: the file must hold an array of models",
		"[\n" + valid + ",\n]":                 "models.json:3: invalid character ']'",
		"[\n" + valid + ",\n" + valid + "]":    `models.json:3: two models have the name "a"`,
		"[" + valid + ",\n\n{\"crashs\": 1}]":  `models.json:3: unknown field "crashs"`,
		`[{"size": "3"}]`:                      `models.json:1: "size" cannot be a JSON string`,
		`[{"name": "a", "size": 1}]`:           `models.json:1: the model has no "command"`,
		`[{"name": "a", "command": ["true"]}]`: "models.json:1: model a: size is 0",
		"\ufeff[]":                             "models.json:1: the file must hold an array of models",
		"\xff\xfe[\x00":                        "models.json:1: the file has zero bytes, as in UTF-16",
		"[\n{\"name\": \"\xe9\"}]":             "models.json:2: a string is not valid UTF-8",
		`[{"size": 1, "size": 2}]`:             `models.json:1: duplicate field "size"`,
		`[{"name": "\u001b[2J", "size": 1, "command": ["true"]}]`: `model "\x1b[2J" has a control character`,
		strings.Repeat(" ", maxModelFile+1):                       "must not exceed",
		strings.Repeat("[", 100_000):                              "exceeded max depth",
		`[{"name": "a", "size": 1, "command": ["./absent"]}]`:     "node n1 cannot be started",
	} {
		code, _, stderr := checkFile(t.Context(), writeModels(t, text))
		require.Equal(t, 2, code)
		require.Contains(t, stderr, want)
		require.Equal(t, 1, strings.Count(stderr, "\n"))
	}
}

func TestLongTimeLimitEndsHangingChild(t *testing.T) {
	testenv.Need(t, testenv.CI)
	path := writeModels(t, `[{"name": "mute", "size": 1, "command": ["sleep", "600"], "may": ["N1 go"]}]`)
	var stderr strings.Builder
	require.Equal(t, 2, CheckFile(t.Context(), io.Discard, &stderr, "test", []string{path, "-time", "1ms"}))
	require.Contains(t, stderr.String(), "was still in a step at the limit of time")
}
