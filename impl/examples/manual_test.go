package examples

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/httpapi"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

func readFile(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

var codeBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")

// A block is a fenced block of the manual.
type block struct{ language, code string }

// codeBlocks returns the blocks in one section of docs/library/store.md.
func codeBlocks(t *testing.T, section string) (blocks []block) {
	page := readFile(t, testenv.Path("docs/library/store.md"))
	_, page, _ = strings.Cut(page, "\n## "+section+"\n")
	page, _, _ = strings.Cut(page, "\n## ")
	for _, m := range codeBlock.FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, block{language: m[1], code: m[2]})
	}
	require.NotEmpty(t, blocks)
	return blocks
}

// A terminal runs the commands of the manual, in a temporary directory and on free ports.
type terminal struct {
	*testing.T
	program string
	dir     string
	ports   []string // the bank's ports for peers, followed by those for clients

	pids    [3]int      // the process IDs of the bank's nodes
	servers []*exec.Cmd // the commands that are running
}

func newTerminal(t *testing.T, example string) *terminal {
	term := &terminal{T: t, program: filepath.Join(t.TempDir(), example), dir: t.TempDir()}
	output, err := exec.Command("go", "build", "-o", term.program, "./"+example).CombinedOutput()
	require.NoError(t, err, "%s", output)
	term.ports, err = freeport.Take(6)
	require.NoError(t, err)
	t.Cleanup(term.interruptAll)
	return term
}

// runScript runs each line of a script, and returns all that they print.
func (t *terminal) runScript(script string, run func(words []string) (output string)) (output string) {
	for line := range strings.Lines(script) {
		t.Log(strings.TrimSpace(line))
		words := regexp.MustCompile(`'[^']*'|\S+`).FindAllString(line, -1)
		for i := range words {
			words[i] = strings.Trim(words[i], "'")
		}
		if words[0] == "cd" {
			require.DirExists(t, testenv.Path(words[1]))
			continue
		}
		output += run(words)
	}
	return output
}

func (t *terminal) command(args ...string) *exec.Cmd {
	cmd := exec.Command(t.program, args...)
	cmd.Dir, cmd.Stderr = t.dir, t.Output()
	return cmd
}

// serve starts a command that runs until Ctrl-C, and returns its output.
func (t *terminal) serve(args ...string) io.Reader {
	cmd := t.command(args...)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.servers = append(t.servers, cmd)
	return stdout
}

func (t *terminal) interruptAll() {
	for _, cmd := range t.servers {
		_ = cmd.Process.Signal(os.Interrupt) // Wait reports an earlier exit.
		assert.NoError(t, cmd.Wait())
	}
	t.servers = nil
}

func (t *terminal) url(node int) string { return "http://127.0.0.1:" + t.ports[2+node] }

// startBank starts one node of the bank or all, and waits until the cluster tolerates a failure.
func (t *terminal) startBank(args ...string) {
	addresses := func(ports []string) string { return "127.0.0.1:" + strings.Join(ports, ",127.0.0.1:") }
	startsAll := len(args) == 0 || args[0] != "-node"
	if startsAll {
		t.interruptAll()
	}
	args = append(args, "-peers", addresses(t.ports[:3]), "-http", addresses(t.ports[3:]))
	output := bufio.NewReader(t.serve(args...))
	for i := 0; startsAll && i < len(t.pids); i++ {
		_, err := fmt.Fscanf(output, "N%d is process %d, at %s\n", new(int), &t.pids[i], new(string))
		require.NoError(t, err)
	}

	for node := 1; node <= len(t.pids); node++ {
		await.Until(t, "a cluster that tolerates a failure", func() bool {
			var s httpapi.Status
			code, body := t.request(t.url(node)+"/status", "", "")
			return code == http.StatusOK && json.Unmarshal([]byte(body), &s) == nil &&
				s.Tolerance != nil && s.Tolerance.Failures == 1
		})
	}
}

// request sends a GET, or a POST if it has a body. The code is 0 if there is no response.
func (t *terminal) request(url, body, key string) (code int, response string) {
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(await.Context(t), method, url, strings.NewReader(body))
	require.NoError(t, err)
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	r, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return 0, err.Error()
	}
	return r.StatusCode, string(text)
}

// retry repeats a request until it has a final response, which must be a success.
func (t *terminal) retry(url, body, key string) (response string) {
	var code int
	await.Until(t, url, func() bool {
		code, response = t.request(url, body, key)
		return code != 0 && code < http.StatusInternalServerError
	})
	require.Equal(t, http.StatusOK, code, response)
	return response
}

// newKey returns the key for the first request of a new session, which makes it safe to repeat.
func (t *terminal) newKey() string {
	var opened struct{ Session uint64 }
	require.NoError(t, json.Unmarshal([]byte(t.retry(t.url(1)+"/sessions", "{}", "")), &opened))
	return fmt.Sprint(opened.Session, "/1")
}

// curl stands in for that program, which may not be installed.
func (t *terminal) curl(args []string) (response string) {
	var node int
	var path string
	_, err := fmt.Sscanf(args[0], "localhost:800%1d%s", &node, &path)
	require.NoError(t, err)
	if len(args) == 1 {
		return t.retry(t.url(node)+path, "", "")
	}
	require.Equal(t, []string{"-d"}, args[1:len(args)-1])
	return t.retry(t.url(node)+path, args[2], t.newKey())
}

// kill returns when the node's process has released its files.
func (t *terminal) kill(node int) {
	pid := t.pids[node-1]
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	await.Until(t, "the end of the process", func() bool { return syscall.Kill(pid, 0) != nil })
}

func TestManualRunsTheBank(t *testing.T) {
	term := newTerminal(t, "bank")
	run := func(words []string) (output string) {
		switch line := strings.Join(words, " "); {
		case strings.HasPrefix(line, "go run ./bank"):
			term.startBank(words[3:]...)
		case words[0] == "curl":
			return term.curl(words[1:])
		default:
			t.Fatal("this test does not know the command")
		}
		return ""
	}

	var output string
	for _, b := range codeBlocks(t, "Run the bank") {
		if b.language == "sh" {
			output = term.runScript(b.code, run)
		} else {
			require.Equal(t, b.code, output)
		}
	}

	// A node that has lost its database fills a new one from a peer.
	term.kill(3)
	dir := filepath.Join(term.dir, "bank-data/N3")
	databases, _ := filepath.Glob(filepath.Join(dir, "stores/*/bank.db"))
	require.Len(t, databases, 1)
	require.NoError(t, os.RemoveAll(dir))
	term.retry(term.url(1)+"/transfers", `{"from": "alice", "to": "bob", "amount": 20}`, term.newKey())
	term.startBank("-node", "3")
	require.JSONEq(t, `{"balance": 75}`, term.retry(term.url(3)+"/accounts/alice", "", ""))

	// Without -init, the nodes continue from their databases.
	term.startBank()
	require.JSONEq(t, `{"balance": 125}`, term.retry(term.url(3)+"/accounts/bob", "", ""))
}

func TestManualRunsTheDocumentStore(t *testing.T) {
	dir := runClusterCommand(t, "documents")
	require.FileExists(t, filepath.Join(dir, "documents.backup"))
}

func TestManualRunsThePebbleStore(t *testing.T) { runClusterCommand(t, "pebblekv") }

// runClusterCommand runs the session in the comment of an example that is the cluster command.
func runClusterCommand(t *testing.T, example string) (dir string) {
	term := newTerminal(t, example)
	peer, client := term.ports[0], term.ports[1]
	freePorts := strings.NewReplacer("7011", peer, "8011", client, "7021", peer, "8021", client)
	config := freePorts.Replace(readFile(t, example+"/cluster.toml"))
	require.NoError(t, os.WriteFile(filepath.Join(term.dir, "cluster.toml"), []byte(config), 0o600))

	var script strings.Builder
	source := readFile(t, example+"/main.go")
	for line := range strings.Lines(source) {
		if code, isCode := strings.CutPrefix(line, "//\t"); isCode {
			script.WriteString(code)
		}
	}
	require.NotZero(t, script.Len())
	output := term.runScript(script.String(), func(words []string) string {
		require.Equal(t, []string{"go", "run", "."}, words[:3])
		if words[3] == "serve" {
			term.serve(words[3:]...)
			return ""
		}
		output, err := term.command(words[3:]...).Output()
		require.NoError(t, err)
		return string(output)
	})

	response := regexp.MustCompile(`The read prints "(.*?)"`).FindStringSubmatch(source)
	require.NotNil(t, response, "the comment does not say what the read prints")
	require.Contains(t, "\n"+output, "\nok\n"+response[1]+"\n")
	return term.dir
}

// A snapshot makes a node commit, so that only the mark remembers the session.
func TestRetryAfterACrashOfAllNodesIsExecutedOnce(t *testing.T) {
	const transfer = `{"from": "alice", "to": "bob", "amount": 5}`
	term := newTerminal(t, "bank")
	term.startBank("-init")
	key := term.newKey()
	response := term.retry(term.url(1)+"/transfers", transfer, key)
	for node := 1; node <= 3; node++ {
		term.retry(term.url(node)+"/snapshot", "", "")
	}

	for node := 1; node <= 3; node++ {
		term.kill(node)
	}
	require.Error(t, term.servers[0].Wait(), "the command fails when its last node has")
	term.servers = nil
	term.startBank()
	require.Equal(t, response, term.retry(term.url(2)+"/transfers", transfer, key))
	require.JSONEq(t, `{"balance": 105}`, term.retry(term.url(3)+"/accounts/bob", "", ""))
}

func TestBankStartsFromABackup(t *testing.T) {
	term := newTerminal(t, "bank")
	term.startBank("-init")
	term.retry(term.url(1)+"/transfers", `{"from": "alice", "to": "bob", "amount": 7}`, term.newKey())
	state, err := (&httpapi.Client{Endpoints: []string{term.url(2)}}).OpenBackup(await.Context(t))
	require.NoError(t, err)
	defer state.Close()
	backup, err := io.ReadAll(state)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(term.dir, "backup"), backup, 0o600))

	term.startBank("-init", "-restore", "backup", "-dir", "restored")
	require.JSONEq(t, `{"balance": 107}`, term.retry(term.url(3)+"/accounts/bob", "", ""))
}
