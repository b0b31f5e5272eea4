package command

import (
	"bufio"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	guideExample   = regexp.MustCompile("(?s)```sh\n(.*?)```\n\n```text\n(.*?)```")
	guideReference = regexp.MustCompile("`go (doc [^`]+)`")
)

// TestHistoryGuide follows the guide to histories and the reference of their formats. Each block of
// commands must print the block after it.
func TestHistoryGuide(t *testing.T) {
	root, err := filepath.Abs(testenv.Root())
	require.NoError(t, err)
	read := func(path string) string {
		content, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(path)))
		require.NoError(t, err)
		return string(content)
	}
	guide := read("docs/other-systems/histories.md") + read("docs/reference/history-formats.md")
	examples := guideExample.FindAllStringSubmatch(guide, -1)
	require.Len(t, examples, strings.Count(guide, "```sh"))

	exitCodes := map[string]int{"LINEARIZABLE": 0, "VIOLATION": 1, "UNKNOWN": 2}
	t.Chdir(t.TempDir())
	s := &guideShell{T: t, root: root, ports: map[string]string{}, standIns: map[string]*redisStandIn{}}
	for _, example := range examples {
		commands, want := example[1], example[2]
		if strings.Contains(commands, "127.0.0.1") { // The details of a recording differ from run to run.
			want, _, _ = strings.Cut(want, "\n")
		}
		code, output := s.run(commands)
		require.True(t, strings.HasPrefix(output, want), "%s\n%s", commands, output)
		verdict, _, _ := strings.Cut(want, ":")
		require.Equal(t, exitCodes[verdict], code, commands)
	}
	references := guideReference.FindAllStringSubmatch(guide, -1)
	require.NotEmpty(t, references)
	for _, reference := range references {
		s.execute("go", append([]string{"-C", root}, strings.Fields(reference[1])...))
	}
	page, err := os.ReadFile("counter.html")
	require.NoError(t, err)
	require.Contains(t, string(page), s.ports["7002"]+": read -")

	// The guide links to a harness in Python. Its servers still run, and the replica is still
	// paused.
	t.Run("python", func(t *testing.T) {
		testenv.NeedPython(t)
		s.T = t
		const harness = "python3 checker/linear/examples/python/store.py 127.0.0.1:7001 "
		code, output := s.run(harness + "127.0.0.1:7001 run\ncheck history run\n")
		require.Equal(t, exitCodes["LINEARIZABLE"], code, output)
		require.True(t, strings.HasPrefix(output, "LINEARIZABLE: "), output)

		code, output = s.run(harness + "127.0.0.1:7002 run\ncheck history --html store.html run\n")
		require.Equal(t, exitCodes["VIOLATION"], code, output)
		require.True(t, strings.HasPrefix(output, "VIOLATION: "), output)
	})
}

// A guideShell runs the commands of the guide, with free ports in place of the guide's.
type guideShell struct {
	*testing.T
	root     string
	ports    map[string]string
	standIns map[string]*redisStandIn // the stand-in that listens on each port
}

var (
	hereDocument = regexp.MustCompile(`(?s)^cat > (\S+) <<'EOF'\n(.*)EOF\n(.*)`)
	guidePort    = regexp.MustCompile(`\b700\d\b`)
)

// run returns the exit code and the output of the last check.
func (s *guideShell) run(commands string) (code int, output string) {
	if m := hereDocument.FindStringSubmatch(commands); m != nil {
		require.NoError(s, os.WriteFile(m[1], []byte(m[2]), 0o644))
		commands = m[3]
	}
	for line := range strings.Lines(commands) {
		if strings.HasPrefix(line, "redis-server") {
			s.startRedis(line)
			continue
		}
		switch words := s.words(line); words[0] {
		case "check":
			code, output, _ = check(s.T, words[1:]...)
		case "go":
			arguments, file := words[1:len(words)-2], words[len(words)-1]
			history := s.execute("go", append([]string{"-C", s.root}, arguments...))
			require.NoError(s, os.WriteFile(file, history, 0o644))
		case "python3":
			s.execute("python3", append([]string{filepath.Join(s.root, words[1])}, words[2:]...))
		case "cp":
			s.execute("cp", []string{filepath.Join(s.root, words[1]), words[2]})
		case "sleep": // startRedis has waited for the server.
		case "redis-cli":
			if standIn := s.standIns[words[2]]; standIn != nil {
				require.Equal(s, "+OK", standIn.apply(words[3:]))
			} else {
				s.execute("redis-cli", words[1:])
			}
		default:
			s.Fatalf("unknown command %q", line)
		}
	}
	return code, output
}

func (s *guideShell) words(line string) []string {
	const freshDirectory = "DIRECTORY"
	line = strings.ReplaceAll(line, `"$(mktemp -d)"`, freshDirectory)
	words := strings.Fields(guidePort.ReplaceAllStringFunc(line, func(port string) string { return s.ports[port] }))
	for i, word := range words {
		if words[i] = strings.Trim(word, "'"); word == freshDirectory {
			words[i] = s.TempDir()
		}
	}
	return words
}

func (s *guideShell) execute(program string, arguments []string) []byte {
	var stderr strings.Builder
	command := exec.CommandContext(s.Context(), program, arguments...)
	command.Stderr = &stderr
	output, err := command.Output()
	require.NoError(s, err, "%s %v: %s", program, arguments, &stderr)
	return output
}

func (s *guideShell) startRedis(line string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(s, err)
	port := strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
	s.ports[guidePort.FindString(line)] = port
	words := s.words(strings.TrimSuffix(line, " &\n"))

	if _, err := exec.LookPath("redis-server"); err != nil {
		standIn := &redisStandIn{mutex: new(sync.Mutex), values: map[string]string{}}
		if slices.Contains(words, "--replicaof") {
			*standIn = *s.standIns[words[len(words)-1]]
		}
		s.standIns[port] = standIn
		s.Cleanup(func() { listener.Close() })
		go standIn.serve(listener)
		return
	}

	require.NoError(s, listener.Close())
	server := exec.CommandContext(s.Context(), words[0], words[1:]...)
	require.NoError(s, server.Start())
	s.Cleanup(func() { _ = server.Wait() }) // The end of the test kills it.
	require.Eventually(s, func() bool {
		reply, _ := exec.CommandContext(s.Context(), "redis-cli", "-p", port, "info", "replication").Output()
		return strings.Contains(string(reply), "role:master") ||
			strings.Contains(string(reply), "master_link_status:up")
	}, 5*time.Minute, 100*time.Millisecond)
}

// A redisStandIn knows the commands of the guide. A replica shares the values of its primary until
// it is paused.
type redisStandIn struct {
	mutex  *sync.Mutex
	values map[string]string
}

// serve answers one command on each connection, as the harnesses need.
func (r *redisStandIn) serve(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		if line, err := bufio.NewReader(conn).ReadString('\n'); err == nil {
			fmt.Fprint(conn, r.apply(strings.Fields(line)), "\r\n")
		}
		conn.Close()
	}
}

func (r *redisStandIn) apply(words []string) (reply string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	switch words[0] {
	case "GET":
		if value, exists := r.values[words[1]]; exists {
			return fmt.Sprintf("$%d\r\n%s", len(value), value)
		}
		return "$-1"
	case "INCR":
		count, _ := strconv.Atoi(r.values[words[1]])
		r.values[words[1]] = strconv.Itoa(count + 1)
		return ":" + r.values[words[1]]
	case "SET":
		r.values[words[1]] = words[2]
	case "client": // pause
		r.values = maps.Clone(r.values)
	default:
		return "-ERR unknown command"
	}
	return "+OK"
}
